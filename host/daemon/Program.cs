using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.Versioning;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Checkup;
using IpvlanActors.Daemon.Cni;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;

[assembly: SupportedOSPlatform("linux")]

const int Usage = 2;

PrivateFiles.MakeNew();

// Only the progress line may send control sequences to the terminal.
var terminal = Console.IsErrorRedirected ? null : Console.Error;
Console.SetOut(new EscapingWriter(Console.Out));
Console.SetError(new EscapingWriter(Console.Error));

if (args is ["journal", .. var rest])
    return JournalCommand.Run([.. rest], Console.Out, Console.Error, terminal);
if (args is ["certs", .. var words])
    return CertificatesCommand.Run([.. words], Console.Out, Console.Error);

var config = new Option<string?>("--config")
{
    Description = "Configuration file (HOCON), laid over the shipped defaults.",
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
    Runs an ipvlan node in the foreground, until SIGTERM or SIGINT. What it put into the kernel stays when it stops.

    Examples:
      ipvland                                    a single host with everything at its defaults
      ipvland --config /etc/ipvland/ipvland.conf --data /srv/ipvland
      ipvland journal ls                         look into the journal, with the node up or down
      ipvland certs --out /root/certs h1 h2 h3   a CA and a certificate for each host
      ipvland token --file /etc/ipvland/tokens ops    a token for the API over TCP
    """
)
{
    config,
    data,
    socket,
    new Command(
        "journal",
        "Manage the journal: ls, show, replay, verify, backup, restore, export, import. See ipvland journal --help."
    ),
    new Command("certs", "Make a CA and certificates with which hosts know each other. See ipvland certs --help."),
    ConfigCheck.Build(),
    UninstallCommand.Build(),
    TokenCommand.Build(),
    DoctorCommand.Build(),
    InstallCommand.Build(),
};
root.SetAction(
    (parsed, cancelled) =>
        NodeCommand.Run(parsed.GetValue(config), parsed.GetValue(data), parsed.GetValue(socket), cancelled)
);
var line = root.Parse(args);

// Leave the stop timeout to systemd. System.CommandLine would abort after two seconds.
var code = await line.InvokeAsync(new() { ProcessTerminationTimeout = TimeSpan.FromMinutes(10) });

// System.CommandLine returns 1 for usage errors, but ipvland uses 1 for a failed start.
return line.Action is ParseErrorAction ? Usage : code;
