using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Nat;

/// <summary>Chooses the host ports of a join, and checks them against endpoints, other joins and sockets.</summary>
internal sealed class HostPorts(NodeContext node, NetlinkWorkerPool kernel)
{
    /// <param name="claims">The claims of all joins in progress.</param>
    /// <returns>The claim with its final ports, or the reason why it cannot have them.</returns>
    public async Task<Result<JoinClaim>> Resolve(JoinClaim claim, JoinClaim[] claims)
    {
        if (!claim.Mappings.IsEmpty)
        {
            var chosen = claim.ChoosesPorts ? await Choose(claim.Mappings, claims) : claim.Mappings;
            if (chosen.Refused is { } exhausted)
                return exhausted;
            var refusals = new List<Refusal>();
            claim = claim with { Ports = PortRules.Read(chosen.Value, refusals) };
            var network = node.ReadModels.GetSpec(claim.Network);
            if ((refusals.FirstOrDefault() ?? PortRules.CheckNetwork(claim.Ports, network)) is { } invalid)
                return invalid;
        }

        if (claim is not { Ports: { } ports, Sandbox: not null })
            return claim;
        var endpoints = node.View.Current.Endpoints.Values;
        if (claim.FindPortConflict(claims, endpoints) is { } conflict)
            return conflict;
        if (PortRules.FindOwnPort(ports, node.ListOwnPorts()) is { } own)
            return own;

        // The daemon itself has bound the ports that this container publishes in another network or an earlier join.
        return !claim.IgnoresSockets && await FindBoundPort(PortRules.ExceptPublished(ports, endpoints)) is { } bound
            ? InUse(bound)
            : claim;
    }

    /// <summary>Replaces each <see cref="HostPortChoice"/> with a free host port.</summary>
    private async Task<Result<ImmutableArray<string>>> Choose(ImmutableArray<string> mappings, JoinClaim[] claims)
    {
        // Check the limits first, because the search below lists every port of a range and queries the kernel.
        var (byIsChoice, refusals) = (
            mappings.ToLookup(m => HostPortChoice.GetCandidates(m) is not null),
            new List<Refusal>()
        );
        if (!byIsChoice.Contains(true))
            return mappings;
        if (byIsChoice[true].Skip(PortList.MaxEntries).Any())
            return new Refusal(RefusalCodes.PortInvalid, PortRules.TooMany);
        var fixedPorts = PortRules.Read([.. byIsChoice[false]], refusals);
        if (refusals is [var invalid, ..])
            return invalid;

        // Docker's endpoints have their ports before they are joined.
        var taken = node
            .View.Current.Endpoints.Values.SelectMany(e => e.Spec.Published?.All ?? [])
            .Concat(claims.SelectMany(c => c.Ports?.All ?? []))
            .Concat(fixedPorts?.All ?? [])
            .Concat(node.ListOwnPorts())
            .SelectMany(p => p.Split(), (_, p) => (p.Protocol, p.HostPort))
            .ToHashSet();
        var chosen = ImmutableArray.CreateBuilder<string>();
        foreach (var mapping in mappings)
        {
            var free = HostPortChoice.GetCandidates(mapping) is { } candidates ? await TakeFree(candidates) : mapping;
            if (free is null)
            {
                return new Refusal(
                    RefusalCodes.PortInUse,
                    $"cannot publish port {mapping}: every host port in that range is in use. Specify another one."
                );
            }

            chosen.Add(free);
        }

        return chosen.ToImmutable();

        async Task<string?> TakeFree(IEnumerable<PublishedPort> candidates)
        {
            foreach (var port in candidates.Where(p => taken.Add((p.Protocol, p.HostPort))))
            {
                if (await FindBoundPort(new([port])) is null)
                    return port.ToString();
            }

            return null;
        }
    }

    private static Refusal InUse(PublishedPort bound) =>
        new(
            RefusalCodes.PortInUse,
            $"cannot publish port {bound}: a process on this host is using port {bound.HostPort}. Use another host "
                + $"port, or find the process with 'ss -tulpn sport = {bound.HostPort}'."
        );

    private Task<PublishedPort?> FindBoundPort(PortList ports) =>
        kernel.Read(k => k.For<INatKernel>().FindBoundPort(ports));
}
