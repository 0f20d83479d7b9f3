using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Security;

/// <summary>The rights that a token grants.</summary>
public enum TokenRole : byte
{
    /// <summary>Read-only access.</summary>
    Read,

    /// <summary>Use the whole API. A token restricted to some networks has the rights of a client.</summary>
    Admin,

    /// <summary>Manage networks, endpoints and policy rules.</summary>
    Client,

    /// <summary>Read, and manage the endpoints of existing networks.</summary>
    Attach,

    /// <summary>Like <see cref="Attach"/>, without published ports or routes.</summary>
    Connect,
}

/// <param name="Name">The name of the token's holder.</param>
public sealed record Token(string Name, TokenRole Role)
{
    /// <inheritdoc cref="Runtime.Principal.Networks"/>
    public ImmutableArray<string> Networks { get; init; } = [];

    /// <summary>The last valid day in UTC, or null if the token never expires.</summary>
    public DateOnly? ValidUntil { get; init; }

    /// <summary>The hexadecimal SHA-256 hash that identifies the token.</summary>
    public string Hash { get; init; } = "";

    public bool HasExpired(DateTimeOffset now) =>
        ValidUntil is { } last && DateOnly.FromDateTime(now.UtcDateTime) > last;
}

/// <summary>
/// The API token file. Each line is NAME ROLE HASH, optionally followed by until=2027-01-31 and networks=team-a-*,lab.
/// HASH is the token's hexadecimal SHA-256, which needs no salt because a token has 256 random bits. The file is
/// reloaded when it changes, so removing a line revokes that token immediately. If the file becomes unreadable, all
/// tokens are rejected.
/// </summary>
public sealed class TokenFile
{
    private const UnixFileMode OthersWrite = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private readonly string _path;
    private State _state;

    private TokenFile(string path) => (_path, _state) = (path, Load(path));

    /// <exception cref="CredentialsException">A line is invalid, or the file is writable by other users.</exception>
    /// <exception cref="IOException">The file is missing or unreadable.</exception>
    public static TokenFile Open(string path)
    {
        var file = new TokenFile(Path.GetFullPath(path));
        return file._state.Problem.Length == 0 ? file : throw new CredentialsException(file._state.Problem);
    }

    /// <summary>The reason all tokens are currently rejected, or empty.</summary>
    public string Problem => _state.Problem;

    /// <summary>Generates a token and its line for the file.</summary>
    /// <param name="limits">The token's name, role and restrictions.</param>
    public static (string Token, string Line) Generate(Token limits)
    {
        const int Bytes = 32;
        var token = Convert
            .ToBase64String(RandomNumberGenerator.GetBytes(Bytes))
            .TrimEnd('=')
            .Replace('+', '-')
            .Replace('/', '_');
        return (token, TokenLine.Format(limits with { Hash = Hash(token) }));
    }

    public Token? Find(string token)
    {
        if (Version(_path) != _state.Version)
            _state = Reload();
        return _state.Tokens.GetValueOrDefault(Hash(token));
    }

    private State Reload()
    {
        try
        {
            return Load(_path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new(Version(_path), [], e.Message);
        }
    }

    private static State Load(string path)
    {
        var version = Version(path);
        var tokens = ImmutableDictionary.CreateBuilder<string, Token>(StringComparer.Ordinal);
        if ((File.GetUnixFileMode(path) & OthersWrite) != 0)
        {
            return new(version, tokens.ToImmutable(), $"{path} is writable by other users. Run 'chmod 600 {path}'.");
        }

        var number = 0;
        foreach (var line in CredentialFile.ReadAllText(path).ReplaceLineEndings("\n").Split('\n'))
        {
            number++;
            if (line.TrimStart() is "" or ['#', ..])
                continue;
            if (TokenLine.Parse(line) is not { } token)
            {
                return new(
                    version,
                    [],
                    $"{path}, line {number} is invalid. Expected a name, a role (read, connect, attach, client or "
                        + "admin) and a SHA-256 in hex, optionally followed by until=2027-01-31 or "
                        + "networks=team-a-*,lab. Generate the line with 'ipvland token'."
                );
            }

            tokens[token.Hash] = token;
        }

        return new(version, tokens.ToImmutable(), "");
    }

    private static string Hash(string token) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <returns>The version of the file after following symbolic links, or null if it is inaccessible.</returns>
    private static FileVersion? Version(string path)
    {
        try
        {
            var file = File.ResolveLinkTarget(path, returnFinalTarget: true) as FileInfo ?? new FileInfo(path);
            return new(file.LastWriteTimeUtc, file.Length, file.UnixFileMode);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private sealed record FileVersion(DateTime Modified, long Length, UnixFileMode Mode);

    private sealed record State(FileVersion? Version, ImmutableDictionary<string, Token> Tokens, string Problem);
}
