using System.CommandLine;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Cli;

/// <summary><c>ipvland journal compact</c>: compacts the journal of a stopped node.</summary>
internal static class CompactCommand
{
    public static Command Build(
        Func<ParseResult, string> getPath,
        ProgressLine progress,
        Action<ParseResult, CompactionReport> print
    )
    {
        var keep = new Option<string>("--keep")
        {
            Description = $"History to keep, as a {RetentionPeriod.Syntax}",
            HelpName = "PERIOD",
            Required = true,
        };
        var command = new Command(
            "compact",
            "Delete old history from the journal of a stopped node. Example: ipvland journal compact --keep 30d"
        )
        {
            keep,
        };
        command.SetAction(
            async (parsed, _) => print(parsed, await Run(getPath(parsed), parsed.GetRequiredValue(keep), progress))
        );
        return command;
    }

    private static async Task<CompactionReport> Run(string path, string keep, ProgressLine progress)
    {
        if (RetentionPeriod.Parse(keep) is not { } period)
            throw new ArgumentException($"invalid retention period '{keep}'. Specify a {RetentionPeriod.Syntax}.");
        if (!SqliteJournalFile.Exists(path))
            throw new FileNotFoundException($"Journal {path} not found.", path);
        try
        {
            using var database = SqliteDatabase.Open(path);
            var compactor = new JournalCompactor(database) { Progress = progress };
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
}
