using System.CommandLine;
using System.CommandLine.Help;
using System.Diagnostics;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary><c>ipvland journal ...</c>: reads the file itself, so it works with the daemon up or down.</summary>
public sealed class JournalCommand
{
    public const string FileName = "journal.db";

    private const int Refused = 1;
    private const int Usage = 2;

    private readonly Option<string?> _data = new("--data")
    {
        Description = $"Data directory of the node (else the configured one); the journal is {FileName} in it",
        HelpName = "DIR",
        Recursive = true,
    };

    private readonly Option<string> _format = new Option<string>("--format")
    {
        Description = "table or json",
        HelpName = "FORMAT",
        DefaultValueFactory = _ => "table",
        Recursive = true,
    }.AcceptOnlyFromAmong("table", "json");

    private readonly Argument<string> _id = new("ID")
    {
        Description =
            "Persistence id as journal ls shows it, or enough of its beginning; or the name of a network or "
            + "an endpoint",
    };

    private readonly ProgressLine _progress;
    private readonly TextWriter _error;
    private readonly TextWriter _output;

    private JournalCommand(TextWriter output, TextWriter error, ProgressLine progress)
    {
        _output = output;
        _error = error;
        _progress = progress;
    }

    /// <param name="args">The arguments after <c>ipvland journal</c>.</param>
    /// <param name="terminal">The terminal for progress output, or null if there is none.</param>
    /// <returns>0 on success, 1 if refused or problems were found, or 2 for a usage error.</returns>
    public static int Run(string[] args, TextWriter output, TextWriter error, TextWriter? terminal = null)
    {
        using var progress = new ProgressLine(terminal);
        var command = new JournalCommand(output, error, progress);
        var parsed = command.Tree().Parse(args);
        if (parsed.Errors.Count > 0 && parsed.Action is not HelpAction)
        {
            foreach (var problem in parsed.Errors)
                error.WriteLine($"ipvland journal: {problem.Message}");
            error.WriteLine("See 'ipvland journal --help'.");
            return Usage;
        }

        return command.Guarded(() =>
            parsed.Invoke(
                new()
                {
                    Output = output,
                    Error = error,
                    EnableDefaultExceptionHandler = false,
                }
            )
        );
    }

    private RootCommand Tree()
    {
        var root = new RootCommand(
            """
            Read the node's journal, its daemon up or down. Example: ipvland journal show endpoint-5f2a --data /var/lib/ipvland
            Where the registry is in PostgreSQL, its events and those of networks are there: ipvland journal export --config FILE.
            """
        )
        {
            HelpName = "ipvland journal",
        };
        root.Options.Remove(root.Options.First(o => o is VersionOption));
        root.Add(_data);
        root.Add(_format);
        root.Add(List());
        root.Add(Show());
        root.Add(Replay());
        root.Add(Verify());
        root.Add(Backup());
        root.Add(Restore());
        var transfer = new TransferCommands(_data, _progress, (parsed, report) => Printer(parsed).Print(report));
        root.Add(transfer.Export());
        root.Add(transfer.Import());
        return root;
    }

    private Command List()
    {
        var by = new Option<string?>("--by")
        {
            Description =
                "Instead, all changes that NAME has asked for: a user, token, certificate or container, or a part "
                + "of its name",
            HelpName = "NAME",
        };
        var command = new Command(
            "ls",
            "List all persistence ids, or what somebody has changed. Example: ipvland journal ls --by ops"
        )
        {
            by,
        };
        command.SetAction(parsed =>
        {
            if (parsed.GetValue(by) is { } name)
                Printer(parsed).Print(JournalChanges.Of(FileOf(parsed), name));
            else
                Printer(parsed).Print(JournalListing.Of(FileOf(parsed)));
        });
        return command;
    }

    private Command Show()
    {
        var from = new Option<long>("--from")
        {
            Description = "The first event to show",
            HelpName = "N",
            DefaultValueFactory = _ => 1,
        };
        var command = new Command("show", "Show the events of one id. Example: ipvland journal show db_net --from 10")
        {
            _id,
            from,
        };
        command.SetAction(parsed =>
            WithId(parsed, id =>
                Printer(parsed)
                    .Print(
                        id,
                        JournalReader.Read(FileOf(parsed), id).Where(e => e.Row.SequenceNr >= parsed.GetValue(from))
                    )
            )
        );
        return command;
    }

    private Command Replay()
    {
        var to = new Option<long?>("--to") { Description = "The last event to take in (else all are)", HelpName = "N" };
        var command = new Command(
            "replay",
            "Show what an actor was after its first events. Example: ipvland journal replay host --to 3"
        )
        {
            _id,
            to,
        };
        command.SetAction(parsed =>
            WithId(parsed, id =>
                Printer(parsed).Print(JournalReplay.Of(FileOf(parsed), id, parsed.GetValue(to) ?? long.MaxValue))
            )
        );
        return command;
    }

    private Command Verify()
    {
        var command = new Command(
            "verify",
            "Check every event, alone and against the others; 1 if there is a problem. Example: ipvland journal verify"
        );
        command.SetAction(parsed =>
        {
            var report = JournalCheck.Run(FileOf(parsed), _progress);
            Printer(parsed).Print(report);
            return report.IsSound ? 0 : Refused;
        });
        return command;
    }

    private Command Backup()
    {
        var file = new Argument<string>("FILE") { Description = "The copy; must not exist" };
        var command = new Command(
            "backup",
            "Copy the journal as it is now. Example: ipvland journal backup /root/journal-monday.db"
        )
        {
            file,
        };
        command.SetAction(parsed =>
        {
            var copy = JournalBackup.Make(FileOf(parsed), parsed.GetRequiredValue(file), _progress);
            Printer(parsed).Print(copy);
        });
        return command;
    }

    private Command Restore()
    {
        var file = new Argument<string>("FILE") { Description = "A file written by journal backup" };
        var command = new Command(
            "restore",
            "Replace the journal of a stopped node with a backup, keeping the current journal aside. Example: "
                + "ipvland journal restore /root/journal-monday.db"
        )
        {
            file,
        };
        command.SetAction(parsed =>
        {
            var result = JournalRestore.Run(
                FileOf(parsed),
                parsed.GetRequiredValue(file),
                DateTimeOffset.UtcNow,
                _progress
            );
            Printer(parsed).Print(result);
        });
        return command;
    }

    private int WithId(ParseResult parsed, Action<string> action)
    {
        var (id, why) = JournalReader.Find(FileOf(parsed), parsed.GetRequiredValue(_id));
        if (id is null)
            return Refuse((why ?? throw new UnreachableException()) + Elsewhere(parsed.GetRequiredValue(_id)));
        action(id);
        return 0;
    }

    private static string Elsewhere(string id) =>
        id.StartsWith(PersistenceIds.Registry, StringComparison.Ordinal)
        || id.StartsWith("network", StringComparison.Ordinal)
            ? " Where the registry is in PostgreSQL, its events and those of networks are there, and journal "
                + "export --config FILE writes them to a file."
            : "";

    private JournalPrinter Printer(ParseResult parsed)
    {
        _progress.Dispose(); // Erase the progress line before printing.
        return new(_output, parsed.GetRequiredValue(_format) == "json");
    }

    private string FileOf(ParseResult parsed) => FileIn(parsed.GetValue(_data));

    /// <param name="data">The --data option, or null to use the configured directory.</param>
    internal static string FileIn(string? data) => Path.Combine(data ?? DaemonSettings.ConfiguredData(), FileName);

    /// <summary>Reports expected file and journal errors as messages instead of stack traces.</summary>
    private int Guarded(Func<int> action)
    {
        try
        {
            return action();
        }
        catch (Exception e)
            when (e
                    is IOException
                        or InvalidDataException
                        or UnauthorizedAccessException
                        or ArgumentException
                        or ConfigException
            )
        {
            return Refuse(e.Message);
        }
        catch (UnreadableEventException e)
        {
            return Refuse($"{e.Message} Run journal verify.");
        }
        catch (SqliteException e)
        {
            return Refuse($"the journal cannot be read: {e.Message} Run journal verify.");
        }
    }

    private int Refuse(string why)
    {
        _progress.Dispose();
        _error.WriteLine($"ipvland journal: {why}");
        return Refused;
    }
}
