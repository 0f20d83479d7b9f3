using F23.StringSimilarity;

namespace IpvlanActors.Ctl.Line;

/// <summary>Suggests corrections for a misspelled command or flag, or a missing parent command.</summary>
internal static class CommandSuggestions
{
    public static string ForCommand(string input, Command parent)
    {
        var known = parent.Subcommands.Where(c => !c.Hidden).ToList();
        var closest = FindClosest(input, known.Select(c => c.Name));
        var nested = known
            .SelectMany(c => c.Subcommands)
            .Where(c => c.Name == input || c.Aliases.Contains(input))
            .Select(c => Usage.GetCommandPath(c));
        return FormatSuggestions([.. closest.Select(n => $"{Usage.GetCommandPath(parent)} {n}"), .. nested]);
    }

    public static string ForFlag(string input, Command command) =>
        FormatSuggestions(
            FindClosest(
                input,
                Usage
                    .GetSelfAndAncestors(command)
                    .SelectMany(p => p.Options.Where(o => o.Recursive || p == command))
                    .Select(o => o.Name)
            )
        );

    public static string ForName(string input, IEnumerable<string> known) =>
        FormatSuggestions(FindClosest(input, known));

    private static string FormatSuggestions(IReadOnlyList<string> candidates) =>
        candidates.Count switch
        {
            0 => "",
            1 => $"; did you mean {candidates[0]}?",
            _ => $"; did you mean {string.Join(", ", candidates.SkipLast(1))} or {candidates[^1]}?",
        };

    private static IReadOnlyList<string> FindClosest(string input, IEnumerable<string> known) =>
        [
            .. known
                .Select(k => (Word: k, Distance: new OptimalStringAlignment().Distance(input, k)))
                .Where(k => k.Distance <= Math.Min(2, k.Word.TrimStart('-').Length / 3))
                .OrderBy(k => k.Distance)
                .Take(1)
                .Select(k => k.Word),
        ];
}
