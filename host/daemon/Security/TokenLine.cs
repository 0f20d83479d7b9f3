using System.Globalization;
using System.Security.Cryptography;

namespace IpvlanActors.Daemon.Security;

/// <summary>Formats and parses lines of the token file.</summary>
internal static class TokenLine
{
    private const string UntilPrefix = "until=";
    private const string NetworksPrefix = "networks=";
    private const string DateFormat = "yyyy-MM-dd";

    public static string Format(Token token) =>
        string.Join(
            ' ',
            [
                token.Name,
                token.Role.ToString().ToLowerInvariant(),
                token.Hash,
                .. token.ValidUntil is { } day
                    ? [UntilPrefix + day.ToString(DateFormat, CultureInfo.InvariantCulture)]
                    : Array.Empty<string>(),
                .. token.Networks.IsEmpty ? Array.Empty<string>() : [NetworksPrefix + string.Join(',', token.Networks)],
            ]
        );

    /// <returns>The token, or null if the line is invalid.</returns>
    public static Token? Parse(string line)
    {
        if (
            line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                is not [var name, var role, var hash, .. var limits]
            || !Enum.TryParse<TokenRole>(role, ignoreCase: true, out var parsedRole)
            || !Enum.IsDefined(parsedRole)
            || hash.Length != SHA256.HashSizeInBytes * 2
            || !hash.All(char.IsAsciiHexDigit)
        )
        {
            return null;
        }

        var token = new Token(name, parsedRole) { Hash = hash.ToLowerInvariant() };
        foreach (var limit in limits)
        {
            var (key, value) = limit.Split('=', 2) is [var k, var v] ? (k + "=", v) : ("", "");
            Token? limited = key switch
            {
                NetworksPrefix when NetworkPatterns.Parse(value) is { } patterns => token with { Networks = patterns },
                UntilPrefix when DateOnly.TryParseExact(value, DateFormat, out var day) => token with
                {
                    ValidUntil = day,
                },
                _ => null,
            };
            if (limited is null)
                return null;
            token = limited;
        }

        return token;
    }
}
