using System.Globalization;
using System.Security.Cryptography;

namespace IpvlanActors.Daemon.Security;

/// <summary>Formats and parses lines of the token file.</summary>
internal static class TokenLine
{
    private const string Until = "until=";
    private const string Networks = "networks=";
    private const string Day = "yyyy-MM-dd";

    public static string Write(Token token) =>
        string.Join(
            ' ',
            [
                token.Name,
                token.Role.ToString().ToLowerInvariant(),
                token.Hash,
                .. token.Until is { } day
                    ? [Until + day.ToString(Day, CultureInfo.InvariantCulture)]
                    : Array.Empty<string>(),
                .. token.Networks.IsEmpty ? Array.Empty<string>() : [Networks + string.Join(',', token.Networks)],
            ]
        );

    /// <returns>The token, or null if the line is invalid.</returns>
    public static Token? Read(string line)
    {
        if (
            line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                is not [var name, var role, var hash, .. var limits]
            || !Enum.TryParse<TokenRole>(role, ignoreCase: true, out var known)
            || !Enum.IsDefined(known)
            || hash.Length != SHA256.HashSizeInBytes * 2
            || !hash.All(char.IsAsciiHexDigit)
        )
        {
            return null;
        }

        var token = new Token(name, known) { Hash = hash.ToLowerInvariant() };
        foreach (var limit in limits)
        {
            var (key, value) = limit.Split('=', 2) is [var k, var v] ? (k + "=", v) : ("", "");
            Token? limited = key switch
            {
                Networks when NetworkPatterns.Read(value) is { } some => token with { Networks = some },
                Until when DateOnly.TryParseExact(value, Day, out var day) => token with { Until = day },
                _ => null,
            };
            if (limited is null)
                return null;
            token = limited;
        }

        return token;
    }
}
