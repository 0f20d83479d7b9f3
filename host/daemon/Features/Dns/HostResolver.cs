namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// A resolver on the host's loopback interface. A container cannot reach it, so Podman writes other servers into
/// resolv.conf. They lack the names of a VPN, and can be public ones.
/// </summary>
/// <param name="Substitutes">The servers that Podman uses in its place.</param>
internal sealed record HostResolver(Ip Address, ImmutableArray<Ip> Substitutes)
{
    private static readonly ImmutableArray<Ip> PublicServers =
    [
        Ip.Parse("8.8.8.8"),
        Ip.Parse("8.8.4.4"),
        Ip.Parse("2001:4860:4860::8888"),
        Ip.Parse("2001:4860:4860::8844"),
    ];

    /// <summary>Returns the host's first server, or null if that is not on the loopback interface.</summary>
    /// <param name="read">Returns the text of one of the host's files, or null if it is missing.</param>
    public static HostResolver? Find(Func<string, string?> read)
    {
        var servers = ResolvConf.ParseAddresses(read("/etc/resolv.conf"));
        if (servers is not [{ IsLoopback: true } first, ..])
            return null;
        var upstreams = (servers.Length, first.ToString()) switch
        {
            (1, "127.0.0.53") => ResolvConf.ParseAddresses(read("/run/systemd/resolve/resolv.conf")),
            (1, "127.0.0.1") => ResolvConf.ParseAddresses(read("/run/NetworkManager/no-stub-resolv.conf")),
            _ => servers,
        };
        return new(first, upstreams.RemoveAll(s => s.IsLoopback) is [_, ..] reachable ? reachable : PublicServers);
    }

    /// <summary>
    /// Returns whether a container has Podman's substitutes, rather than servers that its user has chosen. A DNS server
    /// keeps them, because the host's resolver may forward to it, which would be a loop.
    /// </summary>
    public bool Serves(ResolvConf container) =>
        !container.IsOfServer
        && container.Servers.Select(s => s.Address).ToList() is [_, ..] servers
        && (servers.SequenceEqual(Substitutes) || servers.SequenceEqual(Substitutes.Where(s => s.IsV4)));
}
