using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>The fate of a query for an external name.</summary>
/// <param name="Server">The server to relay the query to, or null to deny it.</param>
/// <param name="WithoutRule">The servers to record as denied or audited.</param>
internal sealed record LookupDecision(Ip? Server, ImmutableArray<Ip> WithoutRule)
{
    /// <summary>Whether the client has another server that may be allowed.</summary>
    public bool HasAlternative { get; init; }
}

/// <summary>
/// Decides the queries of a container that has only closed or audited networks. A lookup is a connection to port 53 of
/// the server that finally receives it. The container controls its resolv.conf, so that file can select a server that
/// the kernel's filters check, but never permits a query to leave through the host.
/// </summary>
/// <param name="Filters">The filters of the container's endpoints. One of them must allow a query.</param>
/// <param name="HostServers">The servers in the host's resolv.conf.</param>
/// <param name="IsDockerBefore28">Whether dockerd queries only loopback servers from the host's namespace.</param>
internal sealed record LookupPolicy(
    ImmutableArray<DnsFilter> Filters,
    ImmutableArray<Ip> HostServers,
    bool IsDockerBefore28
)
{
    /// <summary>Returns whether dockerd could forward a query from the host to a server that has no rule.</summary>
    public bool BlocksDocker(PortProtocol protocol, ResolvConf settings) =>
        HostServers.Any(s => IsQueriedFromHost(s) && !Allows(s, protocol))
        || settings.Servers.Any(s => s.IsOnHost && !Allows(s.Address, protocol));

    /// <summary>Returns whether a rule allows the server, or none is needed yet because of an audit.</summary>
    public bool Allows(Ip server, PortProtocol protocol) => Evaluate(server, protocol) != FilterVerdict.Deny;

    /// <summary>Returns whether a query that is sent inside the container may reach its server.</summary>
    public bool MayPass(Ip server, PortProtocol protocol) =>
        server.IsLoopback || Filters.Any(f => f.MayPass(server, protocol));

    /// <summary>Decides a query that the relay would send from inside the container.</summary>
    public LookupDecision DecideDirect(Ip server, PortProtocol protocol, ResolvConf settings) =>
        MayPass(server, protocol)
            ? new(server, [])
            : new(null, [server]) { HasAlternative = settings.Servers.Any(s => MayPass(s.Address, protocol)) };

    /// <summary>Decides a query to Docker's embedded server.</summary>
    public LookupDecision DecideForDocker(PortProtocol protocol, ResolvConf settings)
    {
        // Docker before 26 does not list a container's servers, so it may have others than the host's.
        var isListed = !settings.Servers.IsEmpty;
        var servers = isListed
            ? settings.Servers
            : [.. HostServers.Select(s => new NameServer(s, IsQueriedFromHost(s)))];
        var denied = servers
            .Where(s => s.IsOnHost ? !Allows(s.Address, protocol) : !MayPass(s.Address, protocol))
            .ToList();
        var usable = servers.Except(denied).ToList();
        if (
            !BlocksDocker(protocol, settings)
            && (usable.Count > 0 || (!isListed && Filters.Any(f => f.AllowsAnyServer(protocol))))
        )
        {
            var audited = servers.Where(s => s.IsOnHost && Evaluate(s.Address, protocol) == FilterVerdict.Audit);
            return new(ResolverBlock.DockerAddress, [.. audited.Select(s => s.Address)]);
        }

        if (usable.Find(s => s is not { IsOnHost: true, Address.IsLoopback: true }) is { } reachable)
            return new(reachable.Address, []);
        var lacking = denied.Count > 0 ? denied.Select(s => s.Address) : HostServers.Where(s => !Allows(s, protocol));
        return new(null, [.. lacking]);
    }

    private bool IsQueriedFromHost(Ip server) => server.IsLoopback || !IsDockerBefore28;

    private FilterVerdict Evaluate(Ip server, PortProtocol protocol) => Filters.Min(f => f.Evaluate(server, protocol));
}
