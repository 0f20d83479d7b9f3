#pragma warning disable IDE0005 // ipvlanctl also compiles this file, and imports the namespace globally.
using System.CommandLine;
#pragma warning restore IDE0005

namespace IpvlanActors.Daemon.Cli;

/// <summary>A <c>journal</c> command.</summary>
/// <param name="Examples">Command lines, without the program's name and <c>journal</c>.</param>
internal sealed record JournalVerb(string Name, string Description, Symbol[] Symbols, params string[] Examples);

/// <summary>
/// Declares the commands that work on the journal's file. ipvland runs them, and ipvlanctl compiles this file to offer
/// the same commands and forward them.
/// </summary>
/// <param name="program">The name of the program, for the help.</param>
internal sealed class JournalSyntax(string program)
{
    public Argument<string> Id { get; } =
        new("PERSISTENCE-ID")
        {
            Description = $"A stream listed by '{program} journal ls', or a network or endpoint name",
        };

    public Option<string?> By { get; } =
        new("--by")
        {
            Description = "List changes requested by this user, token, certificate or container. Partial names match",
            HelpName = "NAME",
        };

    public Option<long?> From { get; } = new("--from") { Description = "First event (default: 1)", HelpName = "N" };

    public Option<long?> To { get; } = new("--to") { Description = "Last event (default: all)", HelpName = "N" };

    public Option<bool> Registry { get; } =
        new("--registry")
        {
            Description = "Export only the registry and its networks. With SQLite, first stop ipvland",
        };

    public Option<string?> Config { get; } =
        new("--config")
        {
            Description =
                "The ipvland configuration file. If it stores the registry in PostgreSQL, that database is used",
            HelpName = "FILE",
        };

    public Option<bool> All { get; } =
        new("--all")
        {
            Description = "Also include the cluster keys and /etc/ipvland, which a host needs on an empty machine",
        };

    public Argument<string> Output { get; } = new("FILE") { Description = "Output file, which must not already exist" };

    public Argument<string> BackupFile { get; } =
        new("FILE") { Description = $"A file written by '{program} journal backup'" };

    public Argument<string> ExportFile { get; } = new("FILE") { Description = "A file written by 'journal export'" };

    public JournalVerb List =>
        new(
            "ls",
            "List event streams with their persistence ID, event count and last write, or list one caller's changes",
            [By],
            "ls",
            "ls --by ops"
        );

    public JournalVerb Show => new("show", "Show a stream's events", [Id, From], "show db_net --from 10");

    public JournalVerb Replay =>
        new("replay", "Replay a stream's events and show the resulting state", [Id, To], "replay db_net --to 12");

    public static JournalVerb Verify =>
        new(
            "verify",
            "Check that all events are valid and consistent. Exits with 1 on problems",
            [],
            "verify --data /var/lib/ipvland"
        );

    public JournalVerb Backup =>
        new(
            "backup",
            "Back up the journal, even while ipvland is running",
            [Output, All],
            "backup --all /root/host.tar",
            "backup /root/journal.db"
        );

    public JournalVerb Restore =>
        new(
            "restore",
            "Restore a stopped node from either kind of backup, keeping a copy of what it replaces",
            [BackupFile],
            "restore /root/journal.db"
        );

    public JournalVerb Export =>
        new(
            "export",
            $"Export events to a file for '{program} journal import'",
            [Output, Registry, Config],
            "export --registry /root/registry.jsonl"
        );

    public JournalVerb Import =>
        new(
            "import",
            "Import exported events. First stop every ipvland that uses the journal",
            [ExportFile, Config],
            "import --config /etc/ipvland/ipvland.conf /root/registry.jsonl"
        );
}
