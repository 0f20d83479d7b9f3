using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using Token = IpvlanActors.Daemon.Security.Token;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland token NAME</c>: generates a token for the TCP API and its token file entry. The token is shown only once.
/// </summary>
public static class TokenCommand
{
    /// <summary>A hundred years.</summary>
    private const int MaxDays = 36_500;

    private const UnixFileMode OwnerOnlyMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static Command Build()
    {
        var name = new Argument<string>("NAME") { Description = "Name of the user or service that holds the token" };
        name.Validators.Add(result =>
        {
            if (result.Tokens.Any(t => t.Value.Length == 0 || t.Value[0] == '#' || t.Value.Any(char.IsWhiteSpace)))
                result.AddError("NAME must be a single word that does not start with '#'");
        });
        var role = new Option<string>("--role")
        {
            Description =
                "read: read only; connect: also join and remove endpoints; attach: also publish ports and set routes; "
                + "client: also manage networks and policy rules; admin: use the whole API",
            HelpName = "ROLE",
            DefaultValueFactory = _ => "read",
        };
        role.AcceptOnlyFromAmong("read", "connect", "attach", "client", "admin");
        var file = new Option<string?>("--file")
        {
            Description = "Append the entry to this token file (ipvland.api.tcp.tokens) instead of printing it",
            HelpName = "FILE",
        };
        var days = new Option<int?>("--days")
        {
            Description = "Token lifetime in days (default: never expires)",
            HelpName = "N",
        };
        days.Validators.Add(CheckDays);
        var networks = NetworkPatterns.CreateOption();
        var command = new Command(
            "token",
            "Create a token for the TCP API. Example: ipvland token --role admin --file /etc/ipvland/tokens ops"
        )
        {
            name,
            role,
            networks,
            days,
            file,
        };
        command.SetAction(parsed =>
            Create(
                new(
                    parsed.GetRequiredValue(name),
                    Enum.Parse<TokenRole>(parsed.GetRequiredValue(role), ignoreCase: true)
                )
                {
                    Networks = NetworkPatterns.Parse(parsed.GetValue(networks) ?? "") ?? [],
                    ValidUntil = parsed.GetValue(days) is { } count
                        ? DateOnly.FromDateTime(DateTime.UtcNow).AddDays(count)
                        : null,
                },
                parsed.GetValue(file),
                Console.Out,
                Console.Error
            )
        );
        return command;
    }

    public static int Create(Token limits, string? file, TextWriter output, TextWriter error)
    {
        var (token, line) = TokenFile.Generate(limits);
        try
        {
            if (file is not null)
                Append(file, line);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"ipvland token: {e.Message}");
            return 1;
        }

        output.WriteLine(token);
        if (file is null)
            output.WriteLine(line);
        return 0;
    }

    private static void CheckDays(OptionResult result)
    {
        foreach (var token in result.Tokens)
        {
            if (
                !int.TryParse(token.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var days)
                || days is 0 or > MaxDays
            )
            {
                result.AddError($"--days: '{token.Value}' is not a number of days from 1 to {MaxDays}");
            }
        }
    }

    private static void Append(string file, string line)
    {
        using var stream = new FileStream(
            file,
            new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.ReadWrite,
                UnixCreateMode = OwnerOnlyMode,
            }
        );
        // A file that is too large disables all tokens.
        if (stream.Length + Encoding.UTF8.GetByteCount($"\n{line}\n") > CredentialFile.MaxBytes)
            throw new IOException($"{file} would be larger than 1 MiB. Remove the lines of unused tokens.");
        stream.Seek(-Math.Min(stream.Length, 1), SeekOrigin.End);
        if (stream.ReadByte() is not (-1 or '\n'))
            stream.WriteByte((byte)'\n'); // Terminate the last line: one malformed line disables all tokens.
        using var writer = new StreamWriter(stream);
        writer.WriteLine(line);
    }
}
