namespace IpvlanActors.Netlink.Nftables;

/// <summary>Runs nft(8) in the calling thread's network namespace.</summary>
public static class NftProgram
{
    /// <summary>Whether iptables is installed, through which the daemon opens its FORWARD chains.</summary>
    public static bool HasIptables => SystemProgram.Find("iptables") is not null;

    /// <summary>Returns all tables as JSON, or null if nft is missing or fails.</summary>
    public static string? ListRuleset() =>
        SystemProgram.Find("nft") is { } nft
        && SystemProgram.Run(nft, "nft", ["--json", "list", "ruleset"]) is (var json, null)
            ? json
            : null;
}
