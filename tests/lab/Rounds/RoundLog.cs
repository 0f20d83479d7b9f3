using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Records rounds and their outcomes. Prints each immediately, because a run may take hours.</summary>
internal sealed class RoundLog(string profile)
{
    private readonly List<string> _failures = [];
    private readonly List<Round> _sinceBegin = [];
    private int _rounds;

    public int Failed => _failures.Count;

    public string Summary => string.Join("\n", _failures.Prepend($"{profile}: {_rounds} rounds, {Failed} failed"));

    public void Begin(string title)
    {
        _sinceBegin.Clear();
        Write($"-- {title}");
    }

    /// <returns>
    /// Whether the test round passed. If not, further rounds on the same cluster would repeat its failure.
    /// </returns>
    public bool Record(Outcome outcome, RoundsLab lab)
    {
        _rounds++;
        _sinceBegin.Add(outcome.Round);
        Write($"{profile} {_rounds}: {outcome}");
        if (outcome.Faults.IsEmpty)
            return true;
        var reproduction =
            $"""to reproduce: IPVLAND_SCHEDULE="{string.Join(" / ", _sinceBegin)}" ./tests/run rounds 1""";
        _failures.Add($"round {_rounds}: {outcome}\n    {reproduction}");
        Write($"    {reproduction}");
        if (Machine.ResultsDirectory is { } folder)
        {
            var file = Path.Combine(folder, $"{profile}, round {_rounds}.txt");
            File.WriteAllText(file, $"{outcome}\n{reproduction}\n{lab.Logs()}\n");
        }

        return false;
    }

    private void Write(string text)
    {
        Console.Out.WriteLine($"{DateTimeOffset.UtcNow:HH:mm:ss} {text}");
        if (Machine.ResultsDirectory is { } folder)
            File.AppendAllText(Path.Combine(folder, $"rounds, {profile}.txt"), text + "\n");
    }
}
