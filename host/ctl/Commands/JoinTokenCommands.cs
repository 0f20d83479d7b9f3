using System.Text.Json;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>cluster token</c> commands.</summary>
internal static class JoinTokenCommands
{
    private const string Path = "v1/cluster/tokens";
    private const string DefaultLifetime = "24h";

    public static Verb Build(GlobalOptions globals) =>
        new Verb("token", "Manage the tokens with which hosts join the cluster", "ipvlanctl cluster token create").With(
            Create(globals),
            List(globals),
            Revoke(globals)
        );

    /// <summary>Prints the command after a shell comment, so that the whole output can be pasted or piped.</summary>
    public static void WriteJoinCommand(TokenCreatedReply reply, OutputTarget page)
    {
        page.Out.WriteLine(
            Table.Sanitize($"# Token {reply.Id}. To add a host, run this command on it before {reply.Expires:u}:")
        );
        page.Out.WriteLine(Table.Sanitize($"ipvlanctl cluster join {reply.Address} --token {reply.Token}"));
    }

    private static Verb Create(GlobalOptions globals)
    {
        var ttl = Flags.One("--ttl", "DURATION", $"Lifetime, such as 30m, 12h or 90d (default: {DefaultLifetime})");
        ttl.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && ParseSeconds(t.Value) == 0))
                result.AddError($"--ttl: invalid duration '{token.Value}'. Examples: 90s, 30m, 12h, 90d");
        });
        var replace = Flags.One("--replace", "HOST", "Let one machine take over the name of this unreachable host");
        return new Verb(
            "create",
            "Create a join token and print the command that uses it",
            "ipvlanctl cluster token create --ttl 1h",
            "ipvlanctl cluster token create --replace h3"
        )
        {
            Fields = c => c.TokenCreatedReply,
        }
            .With(ttl, replace)
            .WithAction(globals, s =>
                s.SendAndHandle(
                    HttpMethod.Post,
                    Path,
                    JsonSerializer.SerializeToUtf8Bytes(
                        new(ParseSeconds(s.Get(ttl) ?? DefaultLifetime), s.Get(replace)),
                        ContractJson.Default.CreateTokenRequest
                    ),
                    body => s.Render(body, s.Json, c => c.TokenCreatedReply, WriteJoinCommand)
                )
            );
    }

    private static Verb List(GlobalOptions globals) =>
        new ListCommandBuilder<TokenSummary>(
            c => c.TokenSummary,
            "IDs",
            new("ID", "id"),
            new("EXPIRES", "expires"),
            new("CREATED BY", "createdBy"),
            new("REPLACES", "replaces")
        )
        {
            Formatters = { ["expires"] = t => $"{Session.Read(t, c => c.TokenSummary).Expires:u}" },
        }.Build(
            new Verb("ls", "List the valid join tokens", "ipvlanctl cluster token ls")
            {
                Fields = c => c.TokenSummary,
            }.WithAlias("list"),
            globals,
            _ => Path
        );

    private static Verb Revoke(GlobalOptions globals)
    {
        var id = Flags.Ref("ID", "The ID from 'cluster token ls', or the whole token");
        return new Verb(
            "revoke",
            "Revoke a join token. Hosts that have already joined are not affected",
            "ipvlanctl cluster token revoke 3f2a9c1d7b40"
        )
            .WithAlias("rm")
            .With(id)
            .WithAction(globals, s => s.Execute(HttpMethod.Delete, $"{Path}/{Session.Escape(s.Get(id))}", "revoked"));
    }

    /// <summary>Returns the number of seconds, or 0 if the text is invalid.</summary>
    private static long ParseSeconds(string text)
    {
        var unit = text[^1] switch
        {
            's' => 1,
            'm' => TimeSpan.SecondsPerMinute,
            'h' => TimeSpan.SecondsPerHour,
            'd' => TimeSpan.SecondsPerDay,
            _ => 0,
        };
        return uint.TryParse(text.AsSpan(0, text.Length - 1), out var count) ? count * unit : 0;
    }
}
