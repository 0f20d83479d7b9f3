using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Tests.Lab.Generated.Model;

/// <param name="Network">The network of the address, or "" for a machine's own.</param>
internal sealed record End(Party Party, string Network, IPAddress Address)
{
    public override string ToString() => $"{Party} ({$"{Network} {Address}".Trim()})";
}

/// <param name="Port">The server's port, as in a rule.</param>
/// <param name="Dialled">Where the client connects to, which differs from the server for a published port.</param>
/// <param name="Size">The size of the payload.</param>
internal sealed record Flow(End From, End To, string Port, IPEndPoint Dialled, int Size)
{
    public bool IsUdp => Port.EndsWith("udp", StringComparison.Ordinal);

    /// <summary>Whether the client connects to a service address, whose holder may change.</summary>
    public bool IsToService { get; init; }

    public override string ToString() =>
        $"{Size} bytes from {From} to {To} port {Port}"
        + (Dialled.Address.Equals(To.Address) ? "" : $" through {Dialled}");
}

/// <summary>
/// Predicts connections, following the reachability tables of concepts.md and the rules of policy.md.
/// </summary>
internal sealed class FlowModel(ProductModel model, IConditions conditions)
{
    public const int SmallSize = 16;

    /// <summary>The second size fits only the largest MTU, and the third is always fragmented.</summary>
    private static readonly (int Port, string Protocol, int Size)[] Kinds =
    [
        (80, "tcp", SmallSize),
        (5432, "tcp", SmallSize),
        (80, "udp", SmallSize),
        (80, "udp", 1450),
        (80, "udp", 4000),
    ];

    /// <summary>Returns whether each flow must pass or must not. Flows that may do either are left out.</summary>
    /// <param name="holders">The container that was found to hold each service address.</param>
    public Dictionary<Flow, bool> Predict(Dictionary<ServicePlan, Party>? holders = null)
    {
        var predictions = new Dictionary<Flow, bool>();
        var paths = GetPaths().ToList();
        var servicePaths = (holders ?? []).SelectMany(holder => GetPaths(holder.Key, holder.Value, paths));
        foreach (var path in paths.Concat(servicePaths))
        {
            var (from, to, via, hasRoute) = path;
            if (model.Outdated.Overlaps([from.Party.Host, to.Party.Host]))
                continue;
            foreach (var (port, protocol, size) in Kinds.Where(kind => via is null || kind.Port == 80))
            {
                var flow = new Flow(from, to, $"{port}/{protocol}", via ?? new(to.Address, port), size)
                {
                    IsToService = holders?.Keys.Any(s => s.Address.Equals(via?.Address)) == true,
                };
                if (!hasRoute && MayPassIsolation(from, to) && IsAllowed(flow))
                    continue;
                var isAllowed = hasRoute && IsAllowed(flow);
                if (!isAllowed || (ProductModel.MustKnow(from.Party, to.Party, conditions) && !ExceedsLocalMtu(flow)))
                    predictions[flow] = isAllowed;
            }
        }

        return predictions;
    }

    private static IEnumerable<End> GetEnds(Party party) =>
        party.Addresses.Select(a => new End(party, a.Network, a.Address));

    private string? GetMtu(End end) => model.Find(end.Network)?.Options.GetValueOrDefault("mtu");

    /// <summary>
    /// A link drops a packet that exceeds the receiver's MTU if it comes from the same host or through its NAT, as
    /// doctor reports. The reply is as large as the request, so both ends count.
    /// </summary>
    private bool ExceedsLocalMtu(Flow flow) =>
        flow.Size > SmallSize
        && GetMtu(flow.From) != GetMtu(flow.To)
        && (flow.From.Party.Host == flow.To.Party.Host || !IsContainer(flow.From) || !IsContainer(flow.To));

    /// <summary>A service address is reached like its holder, with NAT through a published port.</summary>
    private IEnumerable<FlowPath> GetPaths(ServicePlan service, Party holder, List<FlowPath> paths) =>
        from path in paths
        where (path.To.Party, path.To.Network) == (holder, service.Network.Name)
        where path.To.Address.AddressFamily == service.Address.AddressFamily
        where service.IsOnHost == (path.Via is not null)
        where conditions.AreInSync(path.From.Party.Host, holder.Host)
        select path with
        {
            Via = new(service.Address, path.Via?.Port ?? 80),
        };

    private IEnumerable<FlowPath> GetPaths()
    {
        var ends = model.Containers.SelectMany(GetEnds).Where(e => model.Find(e.Network) is not null).ToList();
        foreach (var end in ends)
        {
            var (network, family) = (model.Find(end.Network)!, end.Address.AddressFamily);
            foreach (var other in ends.Where(e => e.Party != end.Party && e.Address.AddressFamily == family))
            {
                if (HasRoute(end, other) is { } hasRoute)
                    yield return new(end, other, null, hasRoute);
            }

            var hasNat = network.HasNat && HasOneNetwork(end);
            var (host, lan) = (FindMachine(end.Party.Host, "", family), FindMachine(Party.Lan, "", family));
            if (
                (
                    hasNat ? host
                    : network.IsOn("host_access") ? FindMachine(end.Party.Host, end.Network, family)
                    : null
                ) is
                { } own
            )
            {
                yield return new(end, own, null, true);
                yield return new(own, end, null, true);
            }

            if (!hasNat || host is null || lan is null)
                continue;
            yield return new(end, lan, null, true);

            if (AdmitsLan(end) is { } isAdmitted)
                yield return new(lan, end, null, isAdmitted);
            if (end.Party.PublishedPort is { } port)
                yield return new(lan, end, new(host.Address, port), true);
        }
    }

    /// <summary>
    /// Returns whether the LAN's machine gets to an unpublished port of a NAT network, or null if that depends on
    /// faults or on the link between the hosts.
    /// </summary>
    private bool? AdmitsLan(End end)
    {
        if (model.EntryHost is not { } entry || conditions.HasOldHosts)
            return null;
        var network = model.Find(end.Network)!;
        var isAdmitted =
            network.IsClosed
            || (end.Address.AddressFamily == AddressFamily.InterNetwork && network["nat_allow"] == "10.0.0.48/29");
        if (end.Party.Host == entry)
            return isAdmitted;
        if (model.Outdated.Contains(entry) || !conditions.AreInSync(entry, end.Party.Host))
            return null;
        return isAdmitted && (network.Parent != "eth0" || network.IsOn("encrypted")) ? null : isAdmitted;
    }

    /// <summary>Returns null for paths that depend on a container's default route or on the routers.</summary>
    private bool? HasRoute(End from, End to)
    {
        var (source, target) = (model.Find(from.Network)!, model.Find(to.Network)!);
        if (source == target)
            return source.IsRouted || conditions.GetRack(from.Party.Host) == conditions.GetRack(to.Party.Host);
        if (!HasOneNetwork(from) || !HasOneNetwork(to))
            return null;
        if (!source.HasNat && !target.HasNat)
            return source.Parent == target.Parent && source.IsRouted;
        if (conditions.HasOldHosts)
            return null;

        // A NAT network is isolated, unless the rules of a closed target decide.
        return source.HasNat && target.HasNat && target.IsClosed && source.Parent == target.Parent;
    }

    /// <summary>
    /// Returns whether the isolation of NAT networks leaves a flow to the policy, although it may have no route. NAT
    /// gives a connection to an L2 network the host's address, so it reaches what the host reaches.
    /// </summary>
    private bool MayPassIsolation(End from, End to) =>
        IsContainer(from)
        && IsContainer(to)
        && (model.Find(from.Network), model.Find(to.Network)) is ({ } source, { } target)
        && (
            target.HasNat
                ? target.IsClosed
                : source.HasNat && (target.IsRouted ? source.IsClosed || target.IsClosed : target.IsOn("host_access"))
        );

    private static bool HasOneNetwork(End end) => end.Party.Networks.Count() == 1;

    private End? FindMachine(string name, string network, AddressFamily family) =>
        model
            .Machines.Where(m => m.Name == name)
            .SelectMany(GetEnds)
            .FirstOrDefault(e => e.Network == network && e.Address.AddressFamily == family);

    private bool IsAllowed(Flow flow) =>
        flow.From.Party.Name == flow.To.Party.Host
        || (
            IsOpened(flow.From, FindRules(flow).Select(rule => (rule.From, rule.To)))
            && IsOpened(flow.To, FindRules(flow).Select(rule => (rule.To, rule.From)))
        );

    private List<Rule> FindRules(Flow flow) =>
        model.Rules.FindAll(rule =>
            Matches(rule.From, flow.From) && Matches(rule.To, flow.To) && (rule.Port == "all" || rule.Port == flow.Port)
        );

    /// <summary>Each generated rule names a network, so its <c>any</c> opens no other closed one.</summary>
    private bool IsOpened(End end, IEnumerable<(string Own, string Peer)> rules) =>
        !IsContainer(end)
        || !model.Find(end.Network)!.IsClosed
        || rules.Any(rule => rule.Own != "any" || rule.Peer.Split('/')[0] == end.Network);

    private bool IsContainer(End end) => !model.Machines.Contains(end.Party);

    private bool Matches(string selector, End end) =>
        selector == "any"
        || selector == $"{end.Address}"
        || (
            IsContainer(end)
                ? selector == end.Network
                    || selector == $"{end.Network}/{end.Party.Alias}"
                    || selector == $"{end.Network}/tier={end.Party.Tier}"
                : selector == (end.Network.Length > 0 ? end.Network : "any@outside") // host_access
        );

    /// <param name="Via">Where the client connects to, or null for the server's own address.</param>
    private sealed record FlowPath(End From, End To, IPEndPoint? Via, bool HasRoute);
}
