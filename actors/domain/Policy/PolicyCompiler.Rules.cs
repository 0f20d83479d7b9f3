using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

// A rule for one network must not open another closed one by way of 'any' or a wide prefix. Each closed end therefore
// needs a rule that names it, and the two ends may have different rules.
public sealed partial class PolicyCompiler
{
    /// <summary>Returns whether rules allow some connection from one endpoint to another.</summary>
    public bool HasRule(DirectoryEntry source, DirectoryEntry target) =>
        (
            from client in GetOwnAddresses(source)
            from server in GetOwnAddresses(target)
            where client.Family == server.Family
            select FindRule(new FlowEnd(client, source), new FlowEnd(server, target), null)
        ).Any(rule => rule is not null);

    /// <summary>Returns a rule that opens the target, or null unless some rule opens each end.</summary>
    /// <param name="sources">The text of the selectors that match the source, and its endpoint or null.</param>
    /// <param name="port">The port, or null for any.</param>
    internal AllowRule? FindRule(
        (IEnumerable<string> Selectors, DirectoryEntry? Endpoint) sources,
        (IEnumerable<string> Selectors, DirectoryEntry? Endpoint) targets,
        PortRange? port
    )
    {
        var selectors = targets.Selectors.ToHashSet();
        var rules = sources
            .Selectors.SelectMany(selector => input.Rules.ByFrom[selector])
            .Where(rule => selectors.Contains(rule.To.Text) && (port is null || rule.Ports!.Value.Contains(port.Value)))
            .ToList();
        return Find(sources.Endpoint, isInbound: false) is null ? null : Find(targets.Endpoint, isInbound: true);

        AllowRule? Find(DirectoryEntry? end, bool isInbound) =>
            end is not null && GetIsolation(end, isInbound).Default == FilterVerdict.Deny
                ? rules.Find(rule => Opens(rule, end.Network, isInbound))
                : rules.FirstOrDefault();
    }

    /// <summary>Returns whether a selector stands for containers of some other network than this one.</summary>
    internal bool NamesOtherNetwork(Selector selector, NetworkId network) =>
        selector switch
        {
            { Network: { } name } => !_networks[name].Contains(network),
            { Prefix: { } prefix } => input.Networks.Restricted.Any(other =>
                other.Key != network && other.Value.Subnets.Any(subnet => subnet.Prefix.Contains(prefix))
            ),
            _ => false,
        };

    private AllowRule? FindRule(FlowEnd source, FlowEnd target, PortRange? port) =>
        FindRule((GetSelectors(source), source.Endpoint), (GetSelectors(target), target.Endpoint), port);

    /// <summary>Returns whether a rule counts for a closed container that it matches in this direction.</summary>
    private bool Opens(AllowRule rule, NetworkId network, bool isInbound)
    {
        var (own, peer) = isInbound ? (rule.To, rule.From) : (rule.From, rule.To);
        var isWide =
            own == Selector.Any
            || (
                own.Prefix is { } prefix
                && input.Networks.All.GetValueOrDefault(network) is { } spec
                && spec.Subnets.Any(subnet => subnet.Prefix != prefix && prefix.Contains(subnet.Prefix))
            );
        return !isWide || !NamesOtherNetwork(peer, network);
    }
}
