namespace IpvlanActors.Ctl.Line;

/// <summary>The environment and the global options, which may appear before or after the command name.</summary>
internal sealed class GlobalOptions(CliEnvironment environment)
{
    public const string DefaultSocket = "/run/ipvland/api.sock";
    public const string SocketVariable = "IPVLAND_SOCKET";

    public CliEnvironment Environment { get; } = environment;

    public Option<string?> Socket { get; } =
        Recursive(
            Flags.One("--socket", "PATH", $"The ipvland API socket (default: ${SocketVariable} or {DefaultSocket})")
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

    private static Option<string?> Recursive(Option<string?> option)
    {
        option.Recursive = true;
        return option;
    }
}
