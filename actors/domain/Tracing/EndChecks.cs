namespace IpvlanActors.Domain.Tracing;

/// <summary>Evaluates a container's link, and names the firewalls that its packets pass.</summary>
internal static class EndChecks
{
    /// <param name="peer">The other end. A NAT network needs its parent only for containers on other hosts.</param>
    public static Verdict CheckLink(TraceEnd end, EndState state, TraceEnd peer)
    {
        var usesParent = !state.HasGateway || (peer.IsContainer && peer.Host != end.Host);
        var (parent, place) = (state.ParentName, state.IsParentInContainer ? $"in {end.Name}" : $"on {end.Host}");
        var runOnParent = state.IsParentInContainer ? $"{Enter(state)} " : "";
        return state switch
        {
            { Netns: "" } => Verdict.Broken(
                $"{end.Name} is not connected to network {end.Network}",
                "Start the container, or connect it to the network again."
            ),
            { Parent: null, IsParentInContainer: false } when usesParent => Verdict.Broken(
                $"the parent link {parent} does not exist {place}",
                $"Create {parent} {place}. Run 'ipvlanctl network inspect {end.Network}' for details."
            ),
            { Parent.IsUp: false } when usesParent => Verdict.Broken(
                $"the parent link {parent} is down {place}",
                $"Run '{runOnParent}ip link set {parent} up' on {end.Host}."
            ),
            { Link: null } => Verdict.Broken(
                $"{end.Name} has no link to network {end.Network} in {state.Netns}",
                "Restart the container, or connect it to the network again."
            ),
            { Link: { IsUp: false } link } => Verdict.Broken(
                $"{link.Name} is down in {end.Name}",
                $"Restart the container, or run '{Enter(state)} ip link set {link.Name} up' on {end.Host} and restore "
                    + "its routes."
            ),
            { Link: { } link, HasAddress: false } => Verdict.Broken(
                $"{link.Name} in {end.Name} does not have the address {end.Address}",
                "Restart the container, or connect it to the network again."
            ),
            { Parent.HasCarrier: false } when usesParent => Verdict.Broken(
                $"the parent link {parent} has no carrier {place}",
                $"Check the cable and the switch port of {end.Host}."
            ),
            { Link: { } link } => Verdict.Ok(
                $"{link.Name} in {end.Name} is up with {end.Address} "
                    + $"({state.Type.Kind}{(state.Type.SharedMode is { } shared ? $" {shared.Mode}" : "")} "
                    + $"{(state.HasGateway ? $"behind {state.GatewayLink}" : $"on {parent}")} {place})"
            ),
        };
    }

    /// <summary>Returns the command prefix that runs a program in the container's network namespace.</summary>
    public static string Enter(EndState state) => $"nsenter --net={state.Netns}";

    /// <summary>
    /// Lists the filters between the wire and the container. The host's IP hooks see incoming packets only with NAT,
    /// and in L3S mode, where they replace the container's own.
    /// </summary>
    public static string DescribeInboundFilters(TraceEnd end, EndState state) =>
        state.HasGateway ? DescribeForwardFilters(end, state)
        : state.Type.UsesHostHooks
            ? $"On {end.Host}, check the host's prerouting and input rules ('nft list ruleset', 'iptables-save'), "
                + $"which apply to containers in L3S mode, and 'tc filter show dev {state.ParentName} ingress'."
        : $"On {end.Host}, check 'tc filter show dev {state.ParentName} ingress', the netdev tables in 'nft list "
            + $"ruleset', and the container's own rules ('{Enter(state)} nft list ruleset').";

    /// <summary>Lists the filters between the container and the wire.</summary>
    public static string DescribeOutboundFilters(TraceEnd end, EndState state)
    {
        if (state.HasGateway)
            return DescribeForwardFilters(end, state);
        var hostRules = state.IsRoutedByHost
            ? "the host's output and postrouting rules ('nft list ruleset', 'iptables-save')"
            : "the netdev tables in 'nft list ruleset'";
        return $"On {end.Host}, check {hostRules}, 'tc filter show dev {state.ParentName} egress', and the "
            + $"container's own rules ('{Enter(state)} nft list ruleset').";
    }

    /// <summary>Names the filters between two containers on one parent, whose packets bypass the host.</summary>
    public static string DescribeContainerFilters(TraceEnd end, EndState state) =>
        $"On {end.Host}, check the rules in both containers, starting with '{Enter(state)} nft list ruleset' and "
        + $"'{Enter(state)} tc filter show dev {state.Link?.Name} ingress'.";

    /// <summary>Lists the filters of a NAT container's packets, if no nftables rule is known to drop them.</summary>
    private static string DescribeForwardFilters(TraceEnd end, EndState state) =>
        $"On {end.Host}, run 'ipvlanctl doctor', and check the forward chain for {state.GatewayLink} in "
        + $"'iptables-legacy-save', and the container's own rules ('{Enter(state)} nft list ruleset').";
}
