using System.Globalization;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// The <c>journal</c> commands. They exec the daemon binary, which reads the file directly whether or not the daemon is
/// running.
/// </summary>
internal static class JournalCommands
{
    public static Verb Build(GlobalOptions globals)
    {
        var data = Flags.One(
            "--data",
            "DIR",
            "Data directory (default: that of the node at --socket, or the configured directory)"
        );
        data.Recursive = true;
        var verb = new Verb(
            "journal",
            "Inspect, verify and back up the event journal, even if ipvland is stopped. For registry events stored in "
                + "PostgreSQL, use 'ipvlanctl journal export'",
            "ipvlanctl journal ls"
        ).With(data);
        return verb.With(
            CreateForwardedCommand(
                globals,
                "ls",
                "List event streams with their persistence ID, event count and last write, or list one caller's "
                    + "changes",
                [CreateByOption()],
                "ipvlanctl journal ls",
                "ipvlanctl journal ls --by ops"
            ),
            CreateForwardedCommand(
                globals,
                "show",
                "Show a stream's events",
                [CreateIdArgument(), CreateSequenceOption("--from")],
                "ipvlanctl journal show db_net --from 10"
            ),
            CreateForwardedCommand(
                globals,
                "replay",
                "Replay a stream's events and show the resulting state",
                [CreateIdArgument(), CreateSequenceOption("--to")],
                "ipvlanctl journal replay db_net --to 12"
            ),
            CreateForwardedCommand(
                globals,
                "verify",
                "Check that every event can be read and decoded",
                [],
                "ipvlanctl journal verify --data /var/lib/ipvland"
            ),
            CreateForwardedCommand(
                globals,
                "backup",
                "Back up the journal, even while ipvland is running",
                [CreateOutputArgument()],
                "ipvlanctl journal backup /root/journal.db"
            ),
            CreateForwardedCommand(
                globals,
                "restore",
                "Restore a stopped node's journal from a backup, keeping a copy of the current journal",
                [new Argument<string>("FILE") { Description = "A file written by 'ipvlanctl journal backup'" }],
                "ipvlanctl journal restore /root/journal.db"
            ),
            JournalCompactCommand.Build(globals, data),
            CreateForwardedCommand(
                globals,
                "export",
                "Export events to a file for 'ipvlanctl journal import'",
                [
                    CreateOutputArgument(),
                    Flags.Switch("--registry", "Export only the registry and its networks"),
                    CreateConfigOption(),
                ],
                "ipvlanctl journal export --registry /root/registry.jsonl"
            ),
            CreateForwardedCommand(
                globals,
                "import",
                "Import exported events. First stop every ipvland that uses the journal",
                [CreateInputArgument(), CreateConfigOption()],
                "ipvlanctl journal import --config /etc/ipvland/ipvland.conf /root/registry.jsonl"
            )
        );
    }

    private static Verb CreateForwardedCommand(
        GlobalOptions globals,
        string name,
        string description,
        Symbol[] symbols,
        params string[] examples
    ) =>
        new Verb(name, description, examples) { IsForwarded = true }
            .With(symbols)
            .WithAction(globals, s => JournalLocation.ForwardCommand(s, globals));

    private static Argument<string> CreateIdArgument() =>
        new("PERSISTENCE-ID")
        {
            Description = "A stream listed by 'ipvlanctl journal ls', or a network or endpoint name",
        };

    private static Option<string?> CreateByOption() =>
        Flags.One(
            "--by",
            "NAME",
            "List changes requested by this user, token, certificate or container. Partial names match"
        );

    private static Argument<string> CreateOutputArgument() =>
        new("FILE") { Description = "Output file, which must not already exist" };

    private static Argument<string> CreateInputArgument() =>
        new("FILE") { Description = "A file written by 'journal export'" };

    private static Option<string?> CreateConfigOption() =>
        Flags.One(
            "--config",
            "FILE",
            "The ipvland configuration file. If it stores the registry in PostgreSQL, that database is used"
        );

    private static Option<string?> CreateSequenceOption(string name)
    {
        var option = Flags.One(name, "N", $"{(name == "--to" ? "Last" : "First")} sequence number");
        option.Validators.Add(result =>
        {
            foreach (
                var token in result.Tokens.Where(t => !ulong.TryParse(t.Value, CultureInfo.InvariantCulture, out _))
            )
            {
                result.AddError($"{name}: '{token.Value}' is not a number");
            }
        });
        return option;
    }
}
