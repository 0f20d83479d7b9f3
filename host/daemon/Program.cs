using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.Versioning;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Upgrade;

[assembly: SupportedOSPlatform("linux")]

PrivateFiles.SetUmask();

// Escape control characters in all output. Keep the raw stderr for the progress display, which needs them.
var terminal = Console.IsErrorRedirected ? null : Console.Error;
Console.SetOut(new EscapingWriter(Console.Out));
Console.SetError(new EscapingWriter(Console.Error));

if (args is ["journal", .. var journalArgs])
    return JournalCommand.Run([.. journalArgs], Console.Out, Console.Error, terminal);
if (args is ["certs", .. var certsArgs])
    return CertificatesCommand.Run([.. certsArgs], Console.Out, Console.Error);

var config = new Option<string?>("--config")
{
    Description = "Configuration file (HOCON) that overrides the defaults.",
    HelpName = "FILE",
};
var data = new Option<string?>("--data")
{
    Description = "Data directory [default: /var/lib/ipvland].",
    HelpName = "DIR",
};
var socket = new Option<string?>("--socket")
{
    Description = "API socket [default: /run/ipvland/api.sock].",
    HelpName = "PATH",
};
var root = new RootCommand(
    """
    Run an ipvlan node in the foreground until SIGTERM or SIGINT. Links and routes remain in place when it stops.

    Examples:
      ipvland                                    run a single host with the default settings
      ipvland --config /etc/ipvland/ipvland.conf --data /srv/ipvland
      ipvland journal ls                         inspect the journal, even if the node is stopped
      ipvland certs --out /root/certs h1 h2 h3   create a CA and a certificate for each host
      ipvland token --file /etc/ipvland/tokens ops    create a token for the TCP API
    """
)
{
    config,
    data,
    socket,
    new Command(
        "journal",
        "Manage the journal: ls, show, replay, verify, backup, restore, export, import. See 'ipvland journal --help'."
    ),
    new Command("certs", "Create a CA and TLS certificates for hosts and clients. See 'ipvland certs --help'."),
    ConfigCheck.Build(),
    UpgradeCheck.Build(),
    UninstallCommand.Build(),
    TokenCommand.Build(),
    DoctorCommand.Build(),
    InstallCommand.Build(),
    ClearNodesCommand.Build(),
};
root.SetAction(
    (parsed, cancellationToken) =>
        NodeCommand.Run(parsed.GetValue(config), parsed.GetValue(data), parsed.GetValue(socket), cancellationToken)
);
var parseResult = root.Parse(args, CommandSupport.Parser);

// Leave the stop timeout to systemd. System.CommandLine would abort after two seconds.
var code = await parseResult.InvokeAsync(new() { ProcessTerminationTimeout = TimeSpan.FromMinutes(10) });

// System.CommandLine returns 1 for usage errors, but ipvland uses 1 for a failed start.
return parseResult.Action is ParseErrorAction ? CommandSupport.UsageExitCode : code;
