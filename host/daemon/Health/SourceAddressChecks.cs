using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Detects a segment that drops packets with containers' addresses, by tracing from a local container to containers
/// that native routes lead to. The hosts' own probes cannot show this, because such a segment passes their addresses.
/// </summary>
internal static class SourceAddressChecks
{
    /// <summary>A sample is enough, because such a check usually applies to every port of a segment.</summary>
    private const int MaxProbes = 4;

    public static async Task<IReadOnlyList<HealthCondition>> Run(NodeContext node)
    {
        var policy = node.ReadModels.Policy;
        var compiler = policy.IsActive ? new PolicyCompiler(policy.GetInput()) : null;
        var probes = SelectPairs(node.Host, node.ReadModels)
            .Where(pair => compiler is null || !PolicyStep.IsPingDenied(compiler, pair))
            .Take(MaxProbes)
            .Select(pair => TraceCommand.Probe(node, pair, mtu: ReturnRouteChecks.SmallMtu));
        return
        [
            .. from ends in await Task.WhenAll(probes)
            let step = TraceDiagnosis.FindSourceCheck(ends.Source, ends.Target)
            where step is not null
            select CheckResult.Error(
                $"{ends.Source.Address} in network {ends.Source.Network} cannot reach {ends.Target.Address} on "
                    + $"{ends.Target.Host}: {step.Text}",
                step.Fix
            ),
        ];
    }

    /// <summary>Selects a local and a remote container for each host, network and family with a native route.</summary>
    private static IEnumerable<TraceSelection> SelectPairs(HostId self, ReadModels models)
    {
        var directory = models.Directory.Current;
        var local = GetAddresses(directory, self).ToLookup(a => (a.Entry.Network, a.Address.Family));
        var peers = models.Routes.Current.Peers.Where(_ => local.Count > 0).ToArray();
        Random.Shared.Shuffle(peers);
        return peers.SelectMany(peer =>
        {
            var native = peer
                .Value.Where(block => block.Value.Route is { Tunnel: null })
                .Select(block => (block.Value.Network, block.Key.Family))
                .Where(local.Contains)
                .ToHashSet();
            return from target in (native.Count == 0 ? [] : GetAddresses(directory, peer.Key)).DistinctBy(a =>
                    (a.Entry.Network, a.Address.Family)
                )
                let key = (target.Entry.Network, target.Address.Family)
                where native.Contains(key)
                let source = local[key].First()
                select new TraceSelection(source.Entry, source.Address, target.Entry, target.Address);
        });
    }

    private static IEnumerable<(DirectoryEntry Entry, Ip Address)> GetAddresses(
        EndpointDirectory directory,
        HostId host
    ) =>
        from entry in directory.GetEndpoints(host)
        where entry.IsJoined && entry.Name != HostEndpoint.Name
        from address in entry.Addresses
        select (entry, address.Address);
}
