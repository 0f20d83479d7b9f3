using IpvlanActors.Domain.History;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.History;

/// <summary>Combines the replays of the registry and of each host into the rows of the listings.</summary>
internal sealed class PastListingBuilder
{
    private readonly IClusterModels _models;
    private readonly JournalHosts _hosts;
    private readonly PastRegistry _registry;

    private PastListingBuilder(IClusterModels models, JournalHosts hosts, PastRegistry registry) =>
        (_models, _hosts, _registry) = (models, hosts, registry);

    /// <param name="includesEndpoints">Whether to query every host, and not only the registry.</param>
    public static async Task<PastCluster> Build(NodeContext node, DateTimeOffset at, bool includesEndpoints)
    {
        var (hosts, gaps) = (new JournalHosts(node), new HistoryGaps());
        var asked = hosts.AskRegistry(_ => new PastRegistryQuery(at));
        var replies = includesEndpoints ? await hosts.AskAll(new PastEndpointsQuery(at)) : [];
        var (voter, (reply, refusal)) = await asked;
        var registry = reply?.State ?? new();
        if (refusal is not null)
            gaps.AddRegistryRefusal(refusal);
        else if (voter != hosts.Leader && !registry.HasLaterEvents)
            gaps.AddRegistryCopy(hosts.GetName(voter));
        gaps.AddRegistry(registry);

        // Without the registry's full history, any host may have been a member at that time.
        var areHostsKnown = gaps.All.Count == 0;
        var builder = new PastListingBuilder(node.ReadModels, hosts, registry);
        var found = replies.Where(r => r.Result.Refusal is null).Select(r => (r.Host, r.Result.Value.State)).ToList();

        // A host that joined later may have had endpoints while it was standalone.
        gaps.AddRefusals(replies.Select(r => (hosts.GetName(r.Host), r.Result.Refusal)));
        gaps.AddForgotten(includesEndpoints ? hosts.Forgotten.Where(WasMember).Select(builder.GetName) : []);
        gaps.AddCompacted(found.Select(r => (hosts.GetName(r.Host), r.State.CompactedUntil)), at);
        gaps.AddRestored(found.Select(r => (hosts.GetName(r.Host), r.State.RestoredAt)));
        gaps.AddUnreadable(found.Where(r => r.State.HasUnreadable).Select(r => hosts.GetName(r.Host)));
        gaps.AddClockSteps(found.Where(r => r.State.HasClockStep).Select(r => hosts.GetName(r.Host)));

        if (areHostsKnown && registry is { Hosts.IsEmpty: true, Networks.IsEmpty: true })
            gaps.AddBeforeStart();

        var silent = replies
            .Where(r => JournalHosts.IsUnreachable(r.Result.Refusal) && WasMember(r.Host))
            .Select(r => r.Host)
            .ToList();
        var endpoints = builder
            .ListEndpoints(
                found
                    .SelectMany(r => r.State.Endpoints, (r, e) => e with { Host = r.Host })
                    .Concat(silent.SelectMany(h => node.ReadModels.Directory.Current.GetEndpoints(h)))
            )
            .ConvertAll(e => e with { Stale = silent.Exists(host => $"{host}" == e.HostId) });
        var rules = RuleListBuilder.Describe(registry.Policy.Rules, null);
        return new(
            new(at, builder.ListNetworks(endpoints), endpoints, [.. rules], gaps.All.Count == 0, gaps.All)
            {
                Revisions = registry.Networks.ToDictionary(n => n.Key.Value, n => n.Value.Revision),
            },
            registry.Networks
        );

        bool WasMember(HostId host) => !areHostsKnown || registry.Hosts.ContainsKey(host);
    }

    private string GetName(HostId host) => _registry.Hosts.GetValueOrDefault(host) ?? _hosts.GetName(host);

    private List<EndpointSummary> ListEndpoints(IEnumerable<DirectoryEntry> entries) =>
        [
            .. entries
                .GroupBy(entry => entry.Network)
                .SelectMany(group => Describe(FindListedId(group.Key), group))
                .OrderBy(e => e.Host, StringComparer.Ordinal)
                .ThenBy(e => e.DisplayName, StringComparer.Ordinal),
        ];

    private IEnumerable<EndpointSummary> Describe(NetworkId network, IEnumerable<DirectoryEntry> entries)
    {
        var name = _registry.Networks.GetValueOrDefault(network)?.Name
            ?? HistoryQueries.GetNetworkName(network, _models);
        var displayName = NetworkNames.GetDisplayName(network, name, _models);
        return entries.Select(entry =>
            EndpointListBuilder.GetSummary(entry with { Network = network }, name) with
            {
                Host = GetName(entry.Host),
                HostId = entry.Host.ToString(),
                NetworkDisplayName =
                    DockerOrigin.IsGenerated(name) && entry.Names.Network.Length > 0
                        ? entry.Names.Network
                        : displayName,
            }
        );
    }

    /// <summary>After a merge, a host's endpoints can use another ID of the network than the registry does.</summary>
    private NetworkId FindListedId(NetworkId network) =>
        _models
            .Catalogue.Current.GetIds(network)
            .Prepend(network)
            .FirstOrDefault(_registry.Networks.ContainsKey, network);

    private List<NetworkSummary> ListNetworks(List<EndpointSummary> endpoints)
    {
        var byNetwork = endpoints.ToLookup(e => e.NetworkId);
        return
        [
            .. from network in _registry.Networks
            let spec = network.Value
            let members = byNetwork[network.Key.Value]
            orderby spec.Name
            select new NetworkSummary(
                network.Key.Value,
                spec.Name,
                StateItems.FormatEnum(spec.Mode),
                spec.Parents.Name,
                [.. spec.Subnets.Select(s => s.Prefix.ToString())],
                members.Count(),
                State: ""
            )
            {
                DisplayName = members.FirstOrDefault()?.NetworkDisplayName
                    ?? NetworkNames.GetDisplayName(network.Key, spec.Name, _models),
                Labels = spec.Labels,
                Policy = PolicyOption.GetValue(spec),
                Nat = spec.HasNat,
                Encrypted = spec.IsEncrypted,
            },
        ];
    }
}

/// <param name="Specs">The definitions of the listed networks.</param>
public sealed record PastCluster(PastListing Listing, IEnumerable<KeyValuePair<NetworkId, NetworkSpec>> Specs);
