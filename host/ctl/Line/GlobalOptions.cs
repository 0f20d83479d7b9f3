using System.CommandLine.Parsing;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Ctl.Line;

/// <summary>The environment and the global options, which may appear before or after the command name.</summary>
internal sealed class GlobalOptions(CliEnvironment environment)
{
    public const string DefaultSocket = "/run/ipvland/api.sock";
    public const string SocketVariable = "IPVLAND_SOCKET";
    public const string ProfileVariable = "IPVLAND_PROFILE";

    public CliEnvironment Environment { get; } = environment;

    public Option<string?> Socket { get; } =
        Recursive(
            Flags.One("--socket", "PATH", $"The ipvland API socket (default: ${SocketVariable} or {DefaultSocket})")
        );

    public Option<string?> Profile { get; } =
        Recursive(
            Flags.One(
                "--profile",
                "FILE",
                $"Connect to a cluster with a profile from 'access issue' (default: ${ProfileVariable})"
            )
        );

    public Option<string?> Contact { get; } =
        Recursive(
            Flags.One("--contact", "IP:PORT", "The host to use with a profile (default: its first available contact)")
        );

    /// <summary>The --format option. Each command validates templates against its own fields.</summary>
    public Option<string?> Format { get; } =
        Recursive(
            Flags.WithSuggestions(
                "--format",
                "table|json|TEMPLATE",
                "Format for output and errors: table, json, or a template such as '{{.name}}' if the command's help "
                    + "lists fields (default: json for inspect, otherwise table)",
                "table",
                "json"
            )
        );

    /// <summary>Returns the profile's path, or null to use the socket. --socket overrides the variable.</summary>
    public string? GetProfile(ParseResult parsed) => GetProfile(parsed.RootCommandResult);

    /// <summary>Checks that the options select one way to connect.</summary>
    public void ValidateConnection(CommandResult result)
    {
        if (GetText(result, Profile) is not null && GetText(result, Socket) is not null)
            result.AddError("--profile: cannot be combined with --socket");
        if (GetText(result, Contact) is not { Length: > 0 } contact)
            return;
        if (GetProfile(result) is null)
            result.AddError("--contact: requires --profile");
        else if (!ClientProfile.IsContact(contact))
            result.AddError($"--contact: '{contact}' must be an IP address and a port, such as 10.0.0.1:4053");
    }

    private string? GetProfile(CommandResult result) =>
        GetText(result, Profile)
        ?? (
            GetText(result, Socket) is null && Environment.GetVariable(ProfileVariable) is { Length: > 0 } path
                ? path
                : null
        );

    private static string? GetText(CommandResult result, Option<string?> option) =>
        result.GetResult(option) is { Tokens: [var token, ..] } ? token.Value : null;

    private static Option<string?> Recursive(Option<string?> option)
    {
        option.Recursive = true;
        return option;
    }
}
