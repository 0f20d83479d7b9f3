namespace IpvlanActors.Daemon.Web.Views;

/// <summary>
/// The cluster at a past time. Its methods mark the rows that have been removed or changed since, and append those
/// that have been added.
/// </summary>
internal sealed record PastState(PastListing Listing, IReadOnlyDictionary<NetworkId, NetworkSpec> Specs)
{
    /// <param name="unknownHosts">The IDs of the hosts whose present endpoints are unknown.</param>
    public List<ContainerRow> Compare(List<ContainerRow> present, IReadOnlySet<string> unknownHosts)
    {
        // A renamed container keeps its endpoints, and a re-created one keeps its name.
        var byEndpoint = present.SelectMany(c => c.Endpoints, (c, e) => (c, e)).ToLookup(p => p.e.Id, p => p.c);
        var byKey = present.ToDictionary(c => c.Key);
        var pairs = ContainerRows
            .Combine(Listing.Endpoints, Listing.Networks, _ => null)
            .ConvertAll(then =>
                (
                    Then: then,
                    Now: byKey.GetValueOrDefault(then.Key)
                        ?? then.Endpoints.SelectMany(e => byEndpoint[e.Id]).FirstOrDefault()
                )
            );
        return
        [
            .. pairs.Select(p =>
                p.Then with
                {
                    Change =
                        p.Now is not null ? Describe(ListDifferences(p.Then, p.Now))
                        : unknownHosts.Contains(p.Then.HostId) ? null
                        : RowChange.Removed,
                }
            ),
            .. present
                .ExceptBy(pairs.Select(p => p.Now?.Key), c => c.Key)
                .Select(c => c with { Change = RowChange.Added }),
        ];
    }

    public List<NetworkRow> Compare(List<NetworkRow> present, INetworkModels models) =>
        [
            .. from network in Listing.Networks
            let id = NetworkId.Parse(network.Id)
            select PageViewBuilder.ToRow(network) with
            {
                Change =
                    models.GetSpec(id) is not { } now ? RowChange.Removed
                    : Specs.TryGetValue(id, out var then)
                        ? Describe(SpecChange.Between(then, now).Select(c => Format(c.Subject, c.Before, c.After)))
                    : null,
            },
            .. present
                .ExceptBy(Listing.Networks.Select(n => n.Id), n => n.Network.Id)
                .Select(n => n with { Change = RowChange.Added }),
        ];

    public List<RuleRow> Compare(List<RuleRow> present)
    {
        var kept = present.Select(r => r.Rule.Rule).ToHashSet();
        return
        [
            .. Listing.Rules.Select(rule => new RuleRow(rule, kept.Contains(rule.Rule) ? null : RowChange.Removed)),
            .. present
                .ExceptBy(Listing.Rules.Select(r => r.Rule), r => r.Rule.Rule)
                .Select(r => r with { Change = RowChange.Added }),
        ];
    }

    private static IEnumerable<string> ListDifferences(ContainerRow then, ContainerRow now)
    {
        if (!then.Endpoints.IntersectBy(now.Endpoints.Select(e => e.Id), e => e.Id).Any())
            yield return "re-created";
        (string Name, Func<EndpointSummary, IEnumerable<string>> Read)[] fields =
        [
            ("name", e => [e.DisplayName]),
            ("networks", e => [e.NetworkDisplayName]),
            ("addresses", e => e.Addresses.Concat(e.ServiceAddresses)),
            ("ports", e => e.Ports.Take(DirectoryEntry.MaxPorts)),
            ("state", e => [e.State is "joined" or "degraded" ? "joined" : "detached"]), // The journal has no more.
        ];
        foreach (var (name, read) in fields)
        {
            if (Join(then, read) is var before && Join(now, read) is var after && before != after)
                yield return Format(name, before, after);
        }

        static string Join(ContainerRow row, Func<EndpointSummary, IEnumerable<string>> read) =>
            string.Join(", ", row.Endpoints.SelectMany(read).Distinct().Order(StringComparer.Ordinal));
    }

    private static string Format(string subject, string? before, string? after) =>
        $"{subject}: {(before is null or "" ? "none" : before)} → {(after is null or "" ? "none" : after)}";

    private static RowChange? Describe(IEnumerable<string> differences) =>
        string.Join("; ", differences) is { Length: > 0 } text ? new("changed", text) : null;
}
