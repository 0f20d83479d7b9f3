using System.CommandLine;
using System.Diagnostics;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Cli;

/// <summary><c>ipvland journal ...</c>: reads the file itself, so it works with the daemon up or down.</summary>
internal sealed class JournalCommand(TextWriter output, TextWriter error, ProgressLine progress)
{
    public const string FileName = "journal.db";

    private const int FailureExitCode = 1;

    private readonly Option<string?> _data = new("--data")
    {
        Description = $"Data directory that contains {FileName} (default: the configured directory)",
        HelpName = "DIR",
        Recursive = true,
    };

    private readonly Option<string> _format = CommandSupport.CreateFormatOption(isRecursive: true);
    private readonly JournalSyntax _syntax = new("ipvland");
    private string? _directory;

    /// <param name="args">The arguments after <c>ipvland journal</c>.</param>
    /// <param name="terminal">The terminal for progress output, or null if there is none.</param>
    /// <returns>0 on success, 1 if refused or problems were found, or 2 for a usage error.</returns>
    public static int Run(string[] args, TextWriter output, TextWriter error, TextWriter? terminal = null)
    {
        using var progress = new ProgressLine(terminal);
        var command = new JournalCommand(output, error, progress);
        return command.RunWithErrorHandling(() =>
            CommandSupport.Invoke(command.BuildRoot(), "ipvland journal", args, output, error)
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
        );
        root.Add(_data);
        root.Add(_format);
        root.Add(Build(_syntax.List, List));
        root.Add(Build(_syntax.Show, Show));
        root.Add(Build(_syntax.Replay, Replay));
        root.Add(Build(JournalSyntax.Verify, Verify));
        root.Add(Build(_syntax.Backup, Backup));
        root.Add(Build(_syntax.Restore, Restore));
        root.Add(BuildCompact());
        root.Add(Build(_syntax.Export, Export));
        root.Add(Build(_syntax.Import, Import));
        return root;
    }

    private static Command Build(JournalVerb verb, Func<ParseResult, int> run)
    {
        var command = Declare(verb);
        command.SetAction(run);
        return command;
    }

    private static Command Build(JournalVerb verb, Func<ParseResult, Task> run)
    {
        var command = Declare(verb);
        command.SetAction((parsed, _) => run(parsed));
        return command;
    }

    private static Command Declare(JournalVerb verb)
    {
        var command = new Command(verb.Name, $"{verb.Description}. Example: ipvland journal {verb.Examples[^1]}");
        foreach (var argument in verb.Symbols.OfType<Argument>())
            command.Add(argument);
        foreach (var option in verb.Symbols.OfType<Option>())
            command.Add(option);
        return command;
    }

    /// <summary>Not in <see cref="JournalSyntax"/>, because ipvlanctl's command compacts a running node.</summary>
    private Command BuildCompact()
    {
        var keep = new Option<string>("--keep")
        {
            Description = $"History to keep, as a {RetentionPeriod.Syntax}",
            HelpName = "PERIOD",
            Required = true,
        };
        return Build(
            new("compact", "Delete old history from the journal of a stopped node", [keep], "compact --keep 30d"),
            async parsed =>
            {
                var report = await Compact(GetJournalPath(parsed), parsed.GetRequiredValue(keep));
                CreatePrinter(parsed).Print(report);
            }
        );
    }

    private int List(ParseResult parsed)
    {
        if (parsed.GetValue(_syntax.By) is { } name)
            CreatePrinter(parsed).Print(JournalChanges.Load(GetJournalPath(parsed), name));
        else
            CreatePrinter(parsed).Print(JournalListing.Load(GetJournalPath(parsed)));
        return 0;
    }

    private int Show(ParseResult parsed) => WithId(parsed, id =>
        {
            var from = parsed.GetValue(_syntax.From) ?? 1;
            CreatePrinter(parsed)
                .Print(id, JournalReader.Read(GetJournalPath(parsed), id).Where(e => e.Row.SequenceNr >= from));
        });

    private int Replay(ParseResult parsed) =>
        WithId(parsed, id =>
            CreatePrinter(parsed)
                .Print(JournalReplay.Run(GetJournalPath(parsed), id, parsed.GetValue(_syntax.To) ?? long.MaxValue))
        );

    private int Verify(ParseResult parsed)
    {
        var report = JournalCheck.Run(GetJournalPath(parsed), progress);
        CreatePrinter(parsed).Print(report);
        if (report.IsSound)
            return 0;
        return DiskChecks.DescribeFullDisk(_directory) is { } disk
            ? Fail($"{disk} Then verify again, because even reading the journal needs space.")
            : FailureExitCode;
    }

    private int Backup(ParseResult parsed)
    {
        var (path, file) = (GetJournalPath(parsed), parsed.GetRequiredValue(_syntax.Output));
        var isWhole = parsed.GetValue(_syntax.All);
        try
        {
            CreatePrinter(parsed)
                .Print(
                    isWhole ? OpenArchive(parsed).Create(_directory!, file) : JournalBackup.Create(path, file, progress)
                );
        }
        catch (SqliteException e) when (e.SqliteErrorCode == SQLitePCL.raw.SQLITE_FULL)
        {
            throw new IOException($"the disk of {file} is full. Free some space, or specify another file.", e);
        }

        if (isWhole)
            Note("the file contains this host's private keys. It omits files outside /etc/ipvland that settings name.");
        else if (File.Exists(new EnrolmentStore(_directory!).RecordPath))
            Note("this backup omits the cluster keys and the configuration. For a new disk, add --all.");
        return 0;
    }

    private int Restore(ParseResult parsed)
    {
        var file = parsed.GetRequiredValue(_syntax.BackupFile);
        using (var stream = File.Exists(file) ? File.OpenRead(file) : null)
        {
            if (stream is { CanSeek: false })
                throw new IOException($"{file} is a pipe. Save the backup to a file, and specify that.");
        }

        var result = ArchiveFormat.IsArchive(file)
            ? OpenArchive(parsed).Restore(file, parsed.GetValue(_data))
            : JournalRestore.Run(GetJournalPath(parsed), file, DateTimeOffset.UtcNow, progress);
        CreatePrinter(parsed).Print(result);
        return 0;
    }

    /// <summary>The machine's configuration belongs to a node only if it names that node's data directory.</summary>
    private HostArchive OpenArchive(ParseResult parsed) =>
        new(
            parsed.GetValue(_data) is not { } data
            || Path.TrimEndingDirectorySeparator(Path.GetFullPath(data)) == DaemonSettings.GetConfiguredDataDirectory()
                ? Path.GetDirectoryName(NodeCommand.DefaultConfigFile)
                : null,
            Note,
            progress
        );

    private void Note(string text)
    {
        progress.Dispose();
        error.WriteLine($"ipvland journal: note: {text}");
    }

    private async Task<CompactionReport> Compact(string path, string keep)
    {
        if (RetentionPeriod.Parse(keep) is not { } period)
            throw new ArgumentException($"invalid retention period '{keep}'. Specify a {RetentionPeriod.Syntax}.");
        if (!SqliteJournalFile.Exists(path))
            throw new FileNotFoundException($"Journal {path} not found.", path);
        try
        {
            using var database = SqliteDatabase.Open(path);

            // The cluster may have moved its registry to PostgreSQL, whose export extends the events in this file.
            var includesRegistry =
                await RegistryStreams.IsCompacted(database) || !HostJournal.LoadView(path).Host.HasHadPeers;
            var compactor = new JournalCompactor(database) { Progress = progress, IncludesRegistry = includesRegistry };
            return await compactor.Run(
                period,
                DateTimeOffset.UtcNow,
                $"user {Environment.UserName}",
                CancellationToken.None
            );
        }
        catch (DatabaseInUseException e)
        {
            throw new IOException(
                $"{path} is in use. To compact a running node, run 'ipvlanctl journal compact' without --data.",
                e
            );
        }
        finally
        {
            await SqliteDatabase.WhenClosed(path);
        }
    }

    private async Task Export(ParseResult parsed)
    {
        var (journal, path) = ResolveJournal(parsed);
        var (file, isRegistryOnly) = (parsed.GetRequiredValue(_syntax.Output), parsed.GetValue(_syntax.Registry));
        // A running registry could assign more address blocks, which the export would miss.
        if (!journal.IsShared && isRegistryOnly && File.Exists(path))
            await EnsureNotInUse(path);
        var report = journal.IsShared
            ? await JournalTransfer.Export(journal.GetPersistenceConfig(path), file, progress)
            : JournalTransfer.Export(path, file, isRegistryOnly, progress);
        CreatePrinter(parsed).Print(report);
    }

    private async Task Import(ParseResult parsed)
    {
        var (journal, path) = ResolveJournal(parsed);
        var file = parsed.GetRequiredValue(_syntax.ExportFile);
        if (journal.IsShared)
            RejectHostEvents(file);
        else
            await EnsureNotInUse(path);
        var report = await JournalTransfer.Import(file, journal.GetPersistenceConfig(path), progress);
        CreatePrinter(parsed).Print(report);
    }

    /// <summary>Selects the journal from --config, or else the file in the data directory.</summary>
    private (RegistryJournal Journal, string Path) ResolveJournal(ParseResult parsed)
    {
        if (parsed.GetValue(_syntax.Config) is not { } config)
            return (RegistryJournal.InFile, GetJournalPath(parsed));
        var settings = DaemonSettings.Read(
            HoconFiles.Load(config, Environment.GetEnvironmentVariables()),
            parsed.GetValue(_data),
            socket: null
        );
        settings.Journal.Validate(runsHere: true);
        return (settings.Journal, settings.JournalPath);
    }

    private static void RejectHostEvents(string file)
    {
        if (ExportFile.Read(file).FirstOrDefault(e => !ExportedEvent.IsRegistryStream(e.PersistenceId)) is { } other)
        {
            throw new IOException(
                $"{file} contains host events ({other.PersistenceId}), which cannot be imported into the registry "
                    + "database. Export again with --registry."
            );
        }
    }

    /// <exception cref="DatabaseInUseException">A running node is using the journal.</exception>
    private static async Task EnsureNotInUse(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        using (var journal = SqliteDatabase.Open(path))
            await journal.WhenReady();
        await SqliteDatabase.WhenClosed(path);
    }

    private int WithId(ParseResult parsed, Action<string> action)
    {
        var (id, reason) = JournalReader.Find(GetJournalPath(parsed), parsed.GetRequiredValue(_syntax.Id));
        if (id is null)
        {
            return Fail(
                (reason ?? throw new UnreachableException()) + GetPostgresHint(parsed.GetRequiredValue(_syntax.Id))
            );
        }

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
        progress.Dispose(); // Erase the progress line before printing.
        return new(output, parsed.GetRequiredValue(_format) == "json");
    }

    private string GetJournalPath(ParseResult parsed)
    {
        _directory ??= parsed.GetValue(_data) ?? DaemonSettings.GetConfiguredDataDirectory();
        return Path.Combine(_directory, FileName);
    }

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
            var advice = DiskChecks.DescribeFullDisk(_directory) ?? "Run 'ipvland journal verify'.";
            return Fail($"the journal cannot be read: {e.Message} {advice}");
        }
    }

    private int Fail(string reason)
    {
        progress.Dispose();
        error.WriteLine($"ipvland journal: {reason}");
        return FailureExitCode;
    }
}
