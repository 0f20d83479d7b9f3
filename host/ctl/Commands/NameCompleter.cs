using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// Provides shell completion for network, endpoint and host names. Querying the daemon is slow, so each argument first
/// completes to a placeholder. After parsing, names are fetched only for the argument being completed.
/// </summary>
internal static class NameCompleter
{
    private const char Marker = '\u0001';
    private const string Container = "CONTAINER";
    private const string Selector = "SELECTOR";
    private const string OwnNetwork = "OWN-NETWORK";
    private const string OwnEndpoint = "OWN-ENDPOINT";

    /// <summary>Short because the user is waiting. A node that is down or busy yields no completions.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(
        byte.TryParse(Environment.GetEnvironmentVariable("IPVLAND_COMPLETION_SECONDS"), out var seconds) ? seconds : 1
    );

    /// <summary>Name lookups, keyed by the argument name shown in the help.</summary>
    private static readonly Dictionary<string, Func<Session, Task<IEnumerable<string>>>> Lookups = new(
        StringComparer.Ordinal
    )
    {
        ["NETWORK"] = s =>
            Read(
                s,
                "v1/networks",
                c => c.IReadOnlyListNetworkSummary,
                all => all.SelectMany(n => new[] { n.Name, n.DisplayName })
            ),
        [OwnNetwork] = s => Read(s, "v1/networks", c => c.IReadOnlyListNetworkSummary, all => all.Select(n => n.Name)),
        [OwnEndpoint] = s =>
            Read(s, "v1/endpoints", c => c.IReadOnlyListEndpointSummary, all => all.Select(e => e.Name)),
        ["ENDPOINT"] = s =>
            Read(
                s,
                "v1/endpoints",
                c => c.IReadOnlyListEndpointSummary,
                all => all.SelectMany(e => new[] { e.Name, e.DisplayName })
            ),
        ["PERSISTENCE-ID"] = s =>
            Read(s, "v1/journal", c => c.IReadOnlyListJournalSummary, all => all.Select(j => j.PersistenceId)),
        ["HOST"] = s => Read(s, "v1/cluster", c => c.ClusterStatus, cluster => cluster.Members.Select(m => m.Host)),
        [Container] = s => ReadDirectory(s, e => [e.DisplayName]),
        [Selector] = ReadSelectors,
    };

    /// <summary>Registers a placeholder for every argument and option in the tree that takes a name.</summary>
    public static void RegisterPlaceholders(Command command)
    {
        foreach (var argument in command.Arguments)
        {
            if (GetKind(command, argument) is var kind && Lookups.ContainsKey(kind))
                argument.CompletionSources.Add(context => [new($"{Marker}{kind}{Marker}{context.WordToComplete}")]);
        }
        foreach (var option in command.Options.Where(o => Lookups.ContainsKey(o.HelpName ?? "")))
        {
            option.CompletionSources.Add(context =>
                [new($"{Marker}{option.HelpName}{Marker}{context.WordToComplete}")]
            );
        }
        foreach (var subcommand in command.Subcommands)
            RegisterPlaceholders(subcommand);
    }

    /// <summary>Expands each placeholder in the shell completions into network, endpoint or host names.</summary>
    public static async Task<IReadOnlyList<string>> ExpandPlaceholders(
        IEnumerable<string> completions,
        ParseResult parsed,
        GlobalOptions globals
    )
    {
        using var timeout = new CancellationTokenSource(LookupTimeout);
        var expanded = new List<string>();
        foreach (var completion in completions.Distinct())
        {
            if (completion.Split(Marker) is ["", var kind, var prefix])
            {
                expanded.AddRange(
                    (await FetchNames(kind, parsed, globals, timeout.Token))
                        .Where(n => n.StartsWith(prefix, StringComparison.Ordinal))
                        .Select(n => HideValue(n, prefix))
                        .Distinct()
                        .Order(StringComparer.Ordinal)
                );
            }
            else
            {
                expanded.Add(completion);
            }
        }

        return expanded;
    }

    /// <summary>Omits a label's value, which may be a secret, until its key has been typed.</summary>
    private static string HideValue(string name, string typed) =>
        name.IndexOf('=', StringComparison.Ordinal) is var end && end >= typed.Length ? name[..(end + 1)] : name;

    private static string GetKind(Command command, Argument argument) =>
        (command.Name, argument.Name) switch
        {
            ("trace", _) or ("whois", _) => Container,

            // These commands do not accept a runtime's names.
            ("rm", "NETWORK") => OwnNetwork,
            ("rm" or "leave", "ENDPOINT") => OwnEndpoint,
            (_, "FROM" or "TO") => Selector,
            _ => argument.Name,
        };

    private static async Task<IEnumerable<string>> ReadSelectors(Session session)
    {
        var networks = await Read(
            session,
            "v1/networks",
            c => c.IReadOnlyListNetworkSummary,
            all => all.Select(n => n.DisplayName is { Length: > 0 } name ? name : n.Name)
        );
        var members = await ReadDirectory(session, e =>
            from name in (string?[])
                [e.DisplayName, e.Names?.Service, .. e.Names?.Aliases ?? [], .. e.Names?.Labels ?? []]
            where !string.IsNullOrEmpty(name)
            select $"{e.NetworkDisplayName}/{name}"
        );
        return [.. networks, .. members, "any", "any@internet", "any@outside"];
    }

    private static Task<IEnumerable<string>> ReadDirectory(
        Session session,
        Func<EndpointSummary, IEnumerable<string>> names
    ) => Read(session, "v1/directory/endpoints", c => c.IReadOnlyListEndpointSummary, all => all.SelectMany(names));

    /// <summary>Fetches names, omitting any with characters that a shell might interpret.</summary>
    private static async Task<IEnumerable<string>> FetchNames(
        string kind,
        ParseResult parsed,
        GlobalOptions globals,
        CancellationToken timeout
    )
    {
        try
        {
            using var session = new Session(parsed, globals, timeout);
            var punctuation = kind is Container or Selector ? "_-./@=" : "_-.";
            return (await Lookups[kind](session)).Where(n =>
                n is [not '@', ..] && n.All(c => char.IsAsciiLetterOrDigit(c) || punctuation.Contains(c))
            );
        }
        catch (Exception e) when (e is OperationCanceledException or JsonException or InvalidOperationException)
        {
            return []; // A timeout, a version mismatch or an incomplete --socket option.
        }
    }

    private static async Task<IEnumerable<string>> Read<T>(
        Session session,
        string path,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Func<T, IEnumerable<string>> names
    ) => await session.Send(HttpMethod.Get, path) is NodeCallSuccess(var body) ? names(Session.Read(body, type)) : [];
}
