using System.Text.Json;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Runs nft(8) in the calling thread's network namespace.</summary>
public static class NftProgram
{
    /// <summary>Whether iptables is installed, through which the daemon opens its FORWARD chains.</summary>
    public static bool HasIptables => SystemProgram.Find("iptables") is not null;

    /// <summary>Returns a JSON document for each IP table of another program, or null if any cannot be read.</summary>
    /// <remarks>
    /// nft needs about a second for ipvland's tables on a large host, even for <c>list tables</c>. It skips them only
    /// if it is started for a single table.
    /// </remarks>
    public static string? ListRuleset()
    {
        if (SystemProgram.Find("nft") is not { } nft)
            return null;
        try
        {
            return string.Concat(HostTables.ListForeign().Select(table => List(nft, table.Family, table.Name)));
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>The command is JSON, because nft's own syntax cannot express every name.</summary>
    private static string List(string nft, byte family, string name)
    {
        var familyName = family switch
        {
            NfTables.NFPROTO_INET => "inet",
            NfTables.NFPROTO_IPV4 => "ip",
            NfTables.NFPROTO_IPV6 => "ip6",
            _ => null,
        };
        if (familyName is null)
            return "";
        var table = $$"""{"family": "{{familyName}}", "name": "{{JsonEncodedText.Encode(name)}}"}""";
        var command = $$"""{"nftables": [{"list": {"table": {{table}} } }]}""";
        var (json, fault) = SystemProgram.Run(nft, "nft list table", ["--json", command]);
        return fault is null ? json : throw new NetlinkException(fault);
    }
}
