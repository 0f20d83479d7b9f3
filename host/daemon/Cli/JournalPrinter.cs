using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Journal.Transfer;

namespace IpvlanActors.Daemon.Cli;

/// <summary>Prints the results of journal commands as text or JSON.</summary>
internal sealed class JournalPrinter(TextWriter output, bool json)
{
    public void Print(IReadOnlyList<JournalListing> ids)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(ids.ToArray()));
            return;
        }

        var width = ids.Select(i => i.PersistenceId.Length).Append("PERSISTENCE ID".Length).Max();
        WriteLine($"{"PERSISTENCE ID".PadRight(width)}  {"EVENTS", 6}  {"LAST", 6}  {"LAST AT", -24}  NAME");
        foreach (var id in ids)
        {
            WriteLine(
                $"{id.PersistenceId.PadRight(width)}  {id.Events, 6}  {id.LastSequenceNr, 6}  "
                    + $"{JournalText.FormatTime(id.LastAt), -24}  {id.Name}"
            );
        }
    }

    public void Print(string persistenceId, IEnumerable<JournalEntry> entries)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(JournalHistory.Create(persistenceId, entries)));
            return;
        }

        WriteLine($"{persistenceId}");
        foreach (var entry in entries)
            WriteLine(JournalText.FormatLine(entry));
    }

    public void Print(JournalChanges changes)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(changes));
            return;
        }

        foreach (var change in changes.Events)
        {
            WriteLine(
                $"{JournalText.FormatTime(change.At)}  {change.PersistenceId} {change.SequenceNr}  {change.Name}: "
                    + $"{change.Facts}{JournalText.FormatPrincipal(change.AskedBy)}"
            );
        }
    }

    public void Print(TransferReport report)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(report));
        }
        else
        {
            WriteLine(
                $"{report.File}: {report.Events} events of {report.Ids} "
                    + $"ids{(report.AlreadyThere > 0 ? $", {report.AlreadyThere} of which already existed" : "")}"
            );
        }
    }

    public void Print(JournalReplay replay)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(replay));
            return;
        }

        WriteLine($"{replay.PersistenceId} after event {replay.SequenceNr} of {replay.Last}");
        output.WriteLine(replay.ToJson());
    }

    public void Print(JournalReport report)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(report));
            return;
        }

        foreach (var check in report.Checks)
        {
            WriteLine($"{(check.Problems.IsEmpty ? "ok     " : "PROBLEM")}  {check.What}: {check.Found}");
            foreach (var problem in check.Problems)
                WriteLine($"         {problem}");
        }

        foreach (var note in report.Notes)
            WriteLine($"note     {note}");
        var problems = report.Checks.Sum(c => c.Problems.Length);
        WriteLine($"{(problems == 0 ? "No problems found." : $"{problems} problem(s) found.")}");
    }

    public void Print(JournalBackup backup)
    {
        if (json)
            output.WriteLine(JournalJson.Write(backup));
        else
            WriteLine($"{backup.File}: {backup.Events} events, {backup.Bytes} bytes");
    }

    public void Print(CompactionReport report)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(report));
            return;
        }

        WriteLine($"Deleted {report.DeletedEvents} events. The history after event {report.Cut} is complete.");
        WriteLine($"Size: {report.BytesAfter} bytes (was {report.BytesBefore}), {report.ReusableBytes} reusable.");
    }

    public void Print(JournalRestore restore)
    {
        if (json)
        {
            output.WriteLine(JournalJson.Write(restore));
            return;
        }

        WriteLine($"Restored {restore.Events} events of host {restore.HostId} to {restore.Journal}.");
        if (restore.Previous.Length > 0)
            WriteLine($"The previous journal is kept as {restore.Previous}.");
        WriteLine("Start ipvland. It allocates no addresses until the registry has confirmed what it owns.");
    }

    private void WriteLine(string text) => output.WriteLine(PrintableText.Sanitize(text));
}
