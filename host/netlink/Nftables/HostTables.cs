using System.Collections.Immutable;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Finds ipvland's nftables tables, which a saved firewall can bring back at any time.</summary>
internal static class HostTables
{
    private static readonly string[] Names =
    [
        NatRules.Table,
        HostFilter.Table,
        Quarantine.Table,
        HostEncryption.Table,
        SetHostGuard.Table,
    ];

    /// <summary>Lists those in the calling thread's namespace.</summary>
    public static ImmutableArray<string> List() => [.. ListAll().Intersect(Names)];

    /// <summary>Lists the tables of all programs. It loads no module on a host without netfilter.</summary>
    public static ImmutableArray<string> ListAll()
    {
        NetlinkSocket? socket = null;
        try
        {
            var protocols = File.ReadLines("/proc/thread-self/net/netlink")
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1]);
            if (!protocols.Contains($"{Netfilter.NETLINK_NETFILTER}"))
                return [];
            socket = NetlinkSocket.OpenNetfilter();
            return [.. NftReader.ListTables(socket)];
        }
        catch (IOException)
        {
            return [];
        }
        finally
        {
            socket?.CloseInBackground();
        }
    }
}
