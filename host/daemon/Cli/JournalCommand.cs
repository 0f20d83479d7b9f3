using System.CommandLine;
using System.CommandLine.Help;
using System.Diagnostics;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Cli;

/// <summary><c>ipvland journal ...</c>: reads the file itself, so it works with the daemon up or down.</summary>
public sealed class JournalCommand
{
    public const string FileName = "journal.db";

    private const int FailureExitCode = 1;
    private const int UsageExitCode = 2;

    private readonly Option<string?> _data = new("--data")
    {
        Description = $"Data directory that contains {FileName} (default: the configured directory)",
        HelpName = "DIR",
        Recursive = true,
    };

    private readonly Option<string> _format = new Option<string>("--format")
    {
        Description = "Output format: table or json",
        HelpName = "FORMAT",
        DefaultValueFactory = _ => "table",
        Recursive = true,
    }.AcceptOnlyFromAmong("table", "json");

    private readonly Argument<string> _id = new("ID")
    {
        Description = "Persistence ID from 'journal ls', a unique prefix of one, or a network or endpoint name",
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
        var parsed = command.BuildRoot().Parse(args);
        if (parsed.Errors.Count > 0 && parsed.Action is not HelpAction)
        {
            foreach (var problem in parsed.Errors)
                error.WriteLine($"ipvland journal: {problem.Message}");
            error.WriteLine("See 'ipvland journal --help'.");
            return UsageExitCode;
        }

        return command.RunWithErrorHandling(() =>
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

    private RootCommand BuildRoot()
    {
        var root = new RootCommand(
            """
            Inspect and manage the node's event journal. Reading works whether or not ipvland is running.
            If the registry uses PostgreSQL, read registry and network events with 'journal export --config FILE'.
            Example: ipvland journal show endpoint-5f2a --data /var/lib/ipvland
            """
        )
        {
            HelpName = "ipvland journal",
        };
        root.Options.Remove(root.Options.First(o => o is VersionOption));
        root.Add(_data);
        root.Add(_format);
        root.Add(BuildList());
        root.Add(BuildShow());
        root.Add(BuildReplay());
        root.Add(BuildVerify());
        root.Add(BuildBackup());
        root.Add(BuildRestore());
        root.Add(
            CompactCommand.Build(GetJournalPath, _progress, (parsed, report) => CreatePrinter(parsed).Print(report))
        );
        var transfer = new TransferCommands(_data, _progress, (parsed, report) => CreatePrinter(parsed).Print(report));
        root.Add(transfer.BuildExport());
        root.Add(transfer.BuildImport());
        return root;
    }

    private Command BuildList()
    {
        var by = new Option<string?>("--by")
        {
            Description =
                "List the changes requested by this user, token, certificate or container (partial names match)",
            HelpName = "NAME",
        };
        var command = new Command(
            "ls",
            "List all persistence IDs, or the changes made by one caller. Example: ipvland journal ls --by ops"
        )
        {
            by,
        };
        command.SetAction(parsed =>
        {
            if (parsed.GetValue(by) is { } name)
                CreatePrinter(parsed).Print(JournalChanges.Load(GetJournalPath(parsed), name));
            else
                CreatePrinter(parsed).Print(JournalListing.Load(GetJournalPath(parsed)));
        });
        return command;
    }

    private Command BuildShow()
    {
        var from = new Option<long>("--from")
        {
            Description = "Sequence number of the first event to show",
            HelpName = "N",
            DefaultValueFactory = _ => 1,
        };
        var command = new Command("show", "Show the events of one ID. Example: ipvland journal show db_net --from 10")
        {
            _id,
            from,
        };
        command.SetAction(parsed =>
            WithId(parsed, id =>
                CreatePrinter(parsed)
                    .Print(
                        id,
                        JournalReader
                            .Read(GetJournalPath(parsed), id)
                            .Where(e => e.Row.SequenceNr >= parsed.GetValue(from))
                    )
            )
        );
        return command;
    }

    private Command BuildReplay()
    {
        var to = new Option<long?>("--to") { Description = "Last event to replay (default: all)", HelpName = "N" };
        var command = new Command(
            "replay",
            "Replay the events of one ID and show the resulting state. Example: ipvland journal replay host --to 3"
        )
        {
            _id,
            to,
        };
        command.SetAction(parsed =>
            WithId(parsed, id =>
                CreatePrinter(parsed)
                    .Print(JournalReplay.Run(GetJournalPath(parsed), id, parsed.GetValue(to) ?? long.MaxValue))
            )
        );
        return command;
    }

    private Command BuildVerify()
    {
        var command = new Command(
            "verify",
            "Check that all events are valid and consistent. Exits with 1 on problems. Example: ipvland journal verify"
        );
        command.SetAction(parsed =>
        {
            var report = JournalCheck.Run(GetJournalPath(parsed), _progress);
            CreatePrinter(parsed).Print(report);
            return report.IsSound ? 0 : FailureExitCode;
        });
        return command;
    }

    private Command BuildBackup()
    {
        var file = new Argument<string>("FILE") { Description = "Backup file to create; must not exist" };
        var command = new Command(
            "backup",
            "Create a point-in-time backup of the journal. Example: ipvland journal backup /root/journal-monday.db"
        )
        {
            file,
        };
        command.SetAction(parsed =>
        {
            var copy = JournalBackup.Create(GetJournalPath(parsed), parsed.GetRequiredValue(file), _progress);
            CreatePrinter(parsed).Print(copy);
        });
        return command;
    }

    private Command BuildRestore()
    {
        var file = new Argument<string>("FILE") { Description = "A file written by 'journal backup'" };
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
                GetJournalPath(parsed),
                parsed.GetRequiredValue(file),
                DateTimeOffset.UtcNow,
                _progress
            );
            CreatePrinter(parsed).Print(result);
        });
        return command;
    }

    private int WithId(ParseResult parsed, Action<string> action)
    {
        var (id, reason) = JournalReader.Find(GetJournalPath(parsed), parsed.GetRequiredValue(_id));
        if (id is null)
            return Fail((reason ?? throw new UnreachableException()) + GetPostgresHint(parsed.GetRequiredValue(_id)));
        action(id);
        return 0;
    }

    private static string GetPostgresHint(string id) =>
        id.StartsWith(PersistenceIds.Registry, StringComparison.Ordinal)
        || id.StartsWith("network", StringComparison.Ordinal)
            ? " If the registry uses PostgreSQL, registry and network events are stored there. Export them with "
                + "'ipvland journal export --config FILE'."
            : "";

    private JournalPrinter CreatePrinter(ParseResult parsed)
    {
        _progress.Dispose(); // Erase the progress line before printing.
        return new(_output, parsed.GetRequiredValue(_format) == "json");
    }

    private string GetJournalPath(ParseResult parsed) => ResolveJournalPath(parsed.GetValue(_data));

    /// <param name="data">The --data option, or null to use the configured directory.</param>
    internal static string ResolveJournalPath(string? data) =>
        Path.Combine(data ?? DaemonSettings.GetConfiguredDataDirectory(), FileName);

    /// <summary>Reports expected file and journal errors as messages instead of stack traces.</summary>
    private int RunWithErrorHandling(Func<int> action)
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
                        or HistoryCompactedException
            )
        {
            return Fail(e.Message);
        }
        catch (UnreadableEventException e)
        {
            return Fail($"{e.Message} Run 'ipvland journal verify'.");
        }
        catch (SqliteException e)
        {
            return Fail($"the journal cannot be read: {e.Message} Run 'ipvland journal verify'.");
        }
    }

    private int Fail(string reason)
    {
        _progress.Dispose();
        _error.WriteLine($"ipvland journal: {reason}");
        return FailureExitCode;
    }
}
