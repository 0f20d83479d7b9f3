using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

public sealed partial class PolicyCompiler
{
    /// <summary>Returns the filter for an endpoint's DNS queries, or null if they need no rule.</summary>
    /// <param name="isBehindHost">Whether the host checks its connections, after translating their destination.</param>
    public DnsFilter? CompileDns(DirectoryEntry endpoint, bool isBehindHost)
    {
        var isolation = GetIsolation(endpoint, isInbound: false);
        if (isolation.Default == FilterVerdict.Allow)
            return null;
        ImmutableArray<Ip> addresses = [.. GetAddresses(endpoint)];
        var identities = RuleIndex.GetIdentities(endpoint, _names[endpoint.Network]);
        List<string> selectors =
        [
            .. identities.Concat(addresses.Select(Prefix.Single).SelectMany(input.Rules.Match)).Distinct(),
        ];
        var place = isBehindHost ? FilterPlace.Host : FilterPlace.Container;
        var (v4, v6) = (CompileFor(IpFamily.V4), CompileFor(IpFamily.V6));
        return new(addresses, v4, v6)
        {
            Members = Members.Restrict(v4.Groups.Concat(v6.Groups)),

            // Any address can be a Kubernetes Service, and the host's can have a published port.
            Translated =
                !isBehindHost ? []
                : endpoint.Names.Pod.Length > 0 ? Everything
                : [.. GetHostAddresses(endpoint).Select(Prefix.Single)],
        };

        DirectionFilter CompileFor(IpFamily family)
        {
            var all = CompileDirection(endpoint, family, selectors, isolation, place);
            var (udp, tcp) = (DnsFilter.GetPort(PortProtocol.Udp), DnsFilter.GetPort(PortProtocol.Tcp));
            return all with { Grants = all.Grants.RemoveAll(g => !g.Ports.Contains(udp) && !g.Ports.Contains(tcp)) };
        }
    }
}
