using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Records rounds and their outcomes. Prints each immediately, because a run may take hours.</summary>
internal sealed class Diary(string profile)
{
    private readonly List<string> _failures = [];
    private readonly List<Round> _sinceBegin = [];
    private int _rounds;

    public int Failed => _failures.Count;

    public string Summary =>
        string.Join("\n", _failures.Prepend($"{profile}: {_rounds} rounds, {Failed} failed"));

    public void Begin(string title)
    {
        _sinceBegin.Clear();
        Tell($"-- {title}");
    }

    /// <returns>Whether the round passed. After a failure, the next round would report the same fault.</returns>
    public bool Note(Outcome outcome, RoundsLab lab)
    {
        _rounds++;
        _sinceBegin.Add(outcome.Round);
        Tell($"{profile} {_rounds}: {outcome}");
        if (outcome.Faults.IsEmpty)
            return true;
        var again = $"""to reproduce: IPVLAND_SCHEDULE="{string.Join(" / ", _sinceBegin)}" ./tests/run rounds""";
        _failures.Add($"round {_rounds}: {outcome}\n    {again}");
        Tell($"    {again}");
        if (Machine.Results is { } folder)
        {
            var file = Path.Combine(folder, $"{profile}, round {_rounds}.txt");
            File.WriteAllText(file, $"{outcome}\n{again}\n{lab.Logs()}\n");
        }

        return false;
    }

    private void Tell(string text)
    {
        Console.Out.WriteLine($"{DateTimeOffset.UtcNow:HH:mm:ss} {text}");
        if (Machine.Results is { } folder)
            File.AppendAllText(Path.Combine(folder, $"rounds, {profile}.txt"), text + "\n");
    }
}
