using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Tracing;

/// <summary>Gives advice on the nftables rule or policy that has dropped a probe through NAT.</summary>
public static class NetfilterDrop
{
    /// <param name="rule">See <see cref="EndState.DroppedBy"/>. The text ends with the table and the chain.</param>
    /// <param name="isForHost">Whether the probe was for an address of the host itself.</param>
    public static string Advise(string rule, bool isForHost = false)
    {
        const string Links = PrivateLink.GatewayPrefix;
        var words = rule.Split(' ');
        if (words.Contains(HostFilter.Table))
            return "A closed network denies them. On that host, 'ipvlanctl policy denied' lists the connection.";
        if (Array.Exists(words, word => word.StartsWith(NatRules.Table, StringComparison.Ordinal)))
        {
            return "That table is ipvland's. Check the network's options nat_allow and policy, and run 'ipvlanctl "
                + "status' on that host. A bridge of Docker or Podman is reachable only at its published ports.";
        }

        if (words is [.., "raw", "PREROUTING"])
            return "Docker has such rules for the containers of its bridges. Connect to a published port instead.";

        return "Unless that is intended, "
            + (
                words[^1] == "DOCKER-USER"
                    ? $"put a rule with '-j RETURN' for this traffic of the links {Links}+ before it"
                : isForHost
                    ? $"accept the port from the links {Links}* in that chain, as in 'iptables -I INPUT -i {Links}+ "
                        + "-p tcp --dport PORT -j ACCEPT'"
                : $"accept the traffic from and to the links {Links}* in that chain"
            )
            + ". On that host, 'nft --handle list ruleset' shows the rules, and 'ipvlanctl doctor' prints the command "
            + "for a chain that drops by default.";
    }
}
