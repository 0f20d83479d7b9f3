using System.CommandLine;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland journal export</c> and <c>import</c>: transfer events between journals through a portable file.
/// </summary>
/// <param name="data">The --data option shared by all journal commands.</param>
internal sealed class TransferCommands(
    Option<string?> data,
    ProgressLine progress,
    Action<ParseResult, TransferReport> print
)
{
    private readonly Option<string?> _config = new("--config")
    {
        Description = "Configuration file. If it stores the registry in PostgreSQL, that database is used",
        HelpName = "FILE",
    };

    private readonly Option<bool> _registry = new("--registry")
    {
        Description = "Export only registry and network events, not this host's events",
    };

    public Command BuildExport()
    {
        var file = new Argument<string>("FILE") { Description = "Export file to create; must not exist" };
        var command = new Command(
            "export",
            "Export events to a file for 'journal import'. Stop ipvland before using --registry. Example: ipvland "
                + "journal export --registry /root/registry.jsonl"
        )
        {
            file,
            _registry,
            _config,
        };
        command.SetAction(
            async (parsed, _) =>
            {
                var (journal, path) = ResolveJournal(parsed);
                // A running registry could assign more address blocks, which the export would miss.
                if (!journal.IsShared && parsed.GetValue(_registry) && File.Exists(path))
                    await EnsureNotInUse(path);
                print(
                    parsed,
                    journal.IsShared
                        ? await JournalTransfer.Export(
                            journal.GetPersistenceConfig(path),
                            parsed.GetRequiredValue(file),
                            progress
                        )
                        : JournalTransfer.Export(
                            path,
                            parsed.GetRequiredValue(file),
                            parsed.GetValue(_registry),
                            progress
                        )
                );
            }
        );
        return command;
    }

    public Command BuildImport()
    {
        var file = new Argument<string>("FILE") { Description = "A file written by 'journal export'" };
        var command = new Command(
            "import",
            "Import exported events. First stop every ipvland that uses the journal. Example: ipvland journal import "
                + "--config /etc/ipvland/ipvland.conf /root/registry.jsonl"
        )
        {
            file,
            _config,
        };
        command.SetAction(
            async (parsed, _) =>
            {
                var (journal, path) = ResolveJournal(parsed);
                if (journal.IsShared)
                    RejectHostEvents(parsed.GetRequiredValue(file));
                else
                    await EnsureNotInUse(path);
                print(
                    parsed,
                    await JournalTransfer.Import(
                        parsed.GetRequiredValue(file),
                        journal.GetPersistenceConfig(path),
                        progress
                    )
                );
            }
        );
        return command;
    }

    /// <summary>Selects the journal from --config, or else the file in the data directory.</summary>
    private (RegistryJournal Journal, string Path) ResolveJournal(ParseResult parsed)
    {
        if (parsed.GetValue(_config) is not { } config)
            return (RegistryJournal.InFile, JournalCommand.ResolveJournalPath(parsed.GetValue(data)));
        var settings = DaemonSettings.Read(
            HoconFiles.Load(config, Environment.GetEnvironmentVariables()),
            parsed.GetValue(data),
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
}
