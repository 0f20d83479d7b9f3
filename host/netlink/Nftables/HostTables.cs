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

    /// <summary>Lists the tables of all programs, or none if they cannot be read.</summary>
    public static ImmutableArray<string> ListAll()
    {
        try
        {
            return [.. Read().Select(table => table.Name)];
        }
        catch (IOException)
        {
            return [];
        }
    }

    /// <summary>Lists all tables but ipvland's own and their guards.</summary>
    /// <exception cref="IOException">The tables cannot be read.</exception>
    public static IEnumerable<(byte Family, string Name)> ListForeign() =>
        Read().Where(table => !Array.Exists(Names, own => table.Name == own || table.Name == GuardTable.GetName(own)));

    /// <summary>Loads no module on a host without netfilter.</summary>
    private static List<(byte Family, string Name)> Read()
    {
        var protocols = File.ReadLines("/proc/thread-self/net/netlink")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1]);
        if (!protocols.Contains($"{Netfilter.NETLINK_NETFILTER}"))
            return [];
        var socket = NetlinkSocket.OpenNetfilter();
        try
        {
            return NftReader.ListTables(socket);
        }
        finally
        {
            socket.CloseInBackground();
        }
    }
}
