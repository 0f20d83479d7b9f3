using System.CommandLine;

namespace IpvlanActors.Ctl.Line;

/// <summary>The environment and the global options, which may appear before or after the command name.</summary>
internal sealed class Globals(Surroundings around)
{
    public const string DefaultSocket = "/run/ipvland/api.sock";
    public const string SocketVariable = "IPVLAND_SOCKET";

    public Surroundings Around { get; } = around;

    public Option<string?> Socket { get; } =
        Recursive(
            Flags.One("--socket", "PATH", $"The node's API socket (else ${SocketVariable}, else {DefaultSocket})")
        );

    /// <summary>The --format option. Each command validates templates against its own fields.</summary>
    public Option<string?> Format { get; } =
        Recursive(
            Flags.Offering(
                "--format",
                "table|json|TEMPLATE",
                "Output format, of refusals on stderr too: table or json (inspect: json; elsewhere: table); or a "
                    + "template such as '{{.name}}', where fields are listed below",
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
