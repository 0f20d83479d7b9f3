using IpvlanActors.Domain.Slaac;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Slaac;

/// <summary>Accesses autoconfiguring links. It holds no namespace between calls. Not thread-safe.</summary>
/// <param name="locate">Returns a namespace's current path and inode, or null if it does not exist.</param>
public sealed class SlaacLinks(Func<Sandbox, Sandbox?> locate) : ISlaacLinks, IDisposable
{
    private readonly NetlinkConnection _connection = new();
    private readonly Sysctls _sysctls = new();

    public SlaacLink? Read(Sandbox sandbox, string alias) => WithLink(sandbox, alias, (netns, socket, found) =>
        {
            // Subscribe first, so that no change after the dump is missed.
            var nsid = _connection.AssignNsid(netns.Fd)
                ?? throw new IOException($"failed to assign an ID to namespace {netns.Path}");
            var index = found.Link.Index;
            var addresses = socket.Dump(
                "ip -6 addr show",
                (ref writer, sequence) => AddressMessages.Dump(ref writer, sequence, index),
                (NetlinkMessage message, out ObservedIpv6 address) =>
                    Ipv6AddressMessages.TryParse(message, out address)
                    && message.TryReadHeader(out ifaddrmsg header, out _)
                    && header.ifa_index == index
            );
            return new SlaacLink(nsid, [.. addresses])
            {
                IsUp = found.Link.Up,
                HasCarrier = found.Link.Running,
                HasIpv6 = found.Ipv6,
            };
        });

    public void Configure(Sandbox sandbox, string alias, SlaacSettings settings, bool overwrite) =>
        WithLink(sandbox, alias, (netns, _, found) => _connection.RunIn(netns, () =>
            {
                var name = found.Link.Name;
                if (overwrite || !found.Ipv6 || !_sysctls.HasOwnSecret(name))
                {
                    _sysctls.SetIpv6(name, enabled: false);
                    _sysctls.EnableSlaac(name, settings);
                    _sysctls.SetIpv6(name, enabled: true);
                }

                return found;
            }));

    public void Dispose()
    {
        _connection.Dispose();
        _sysctls.Dispose();
    }

    private T? WithLink<T>(Sandbox sandbox, string alias, Func<NetworkNamespace, NetlinkSocket, LinkReply, T> work)
        where T : class
    {
        try
        {
            if (locate(sandbox) is not { } located)
                return null;
            using var netns = NetworkNamespace.Open(located, "open");
            using var socket = _connection.OpenIn(netns);
            return KernelTables.Links(socket).Find(l => l.Link.Alias == alias) is { } found
                ? work(netns, socket, found)
                : null;
        }
        catch (NetlinkException e) when (e.Fault.Class == FaultClass.NotFound)
        {
            return null; // The container has just exited.
        }
    }
}
