using System.CommandLine;

namespace IpvlanActors.Daemon.Security;

/// <summary>
/// The networks that a token or certificate may change, as comma-separated names with <c>*</c> and <c>?</c> wildcards.
/// </summary>
internal static class NetworkPatterns
{
    /// <returns>The patterns, or null if any is empty or contains an invalid character.</returns>
    public static ImmutableArray<string>? Parse(string text)
    {
        ImmutableArray<string> patterns = [.. text.Split(',')];
        return patterns.All(p => p.Length > 0 && p.All(IsPatternCharacter)) ? patterns : null;
    }

    /// <summary>Creates the <c>--networks</c> option for the token and certificate commands.</summary>
    public static Option<string?> CreateOption()
    {
        var option = new Option<string?>("--networks")
        {
            Description =
                "Allow changes only to these networks, and none to the cluster. Comma-separated names with wildcards, "
                + "such as 'team-a-*,lab'",
            HelpName = "PATTERNS",
        };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && Parse(text) is null)
            {
                result.AddError(
                    $"--networks: invalid value '{text}'. Use comma-separated network names with optional * and ? "
                        + "wildcards, such as 'team-a-*,lab'."
                );
            }
        });
        return option;
    }

    private static bool IsPatternCharacter(char c) =>
        char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-' or '*' or '?';
}
