using System.Net;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni;

/// <summary>
/// Addresses requested through the <c>ips</c> capability, <c>args.cni.ips</c> or CNI_ARGS <c>IP=</c>, or chosen by a
/// delegated IPAM plugin.
/// </summary>
/// <param name="Ips">The addresses in order. Prefix lengths are dropped, because the subnet determines them.</param>
internal sealed record RequestedIps(IReadOnlyList<string> Ips)
{
    private static readonly string[] WildcardPrefixes = ["0.0.0.0/0", "::/0"];

    public static RequestedIps Read(Configuration configuration, string args)
    {
        var runtime = configuration.Root.ReadObject("runtimeConfig") ?? default;
        return From(
            runtime
                .ReadStrings("ips")
                .Concat(
                    ((configuration.Root.ReadObject("args") ?? default).ReadObject("cni") ?? default).ReadStrings("ips")
                )
                .Concat(FromArgs(args))
        );
    }

    public static RequestedIps From(IEnumerable<string> ips) =>
        new(ips.Select(i => i.Split('/')[0]).Distinct().LimitTo(InputLimits.MaxAddresses, "ips"));

    /// <summary>
    /// Returns what to allocate: the requested IPs, plus each configured prefix (CNI range set) that has no requested
    /// IP.
    /// </summary>
    /// <param name="sets">The prefixes that each supply one address, or empty for one address per family.</param>
    public IReadOnlyList<string> CombineWithRangeSets(IReadOnlyList<string> sets) =>
        [.. Ips, .. (sets.Count > 0 ? sets : WildcardPrefixes).Where(s => !Ips.Any(i => IsInSubnet(i, s)))];

    private static bool IsInSubnet(string ip, string subnet) =>
        IPNetwork.TryParse(subnet, out var network)
        && IPAddress.TryParse(ip, out var address)
        && network.Contains(address);

    /// <summary>
    /// Parses semicolon-separated KEY=VALUE pairs. Unknown keys are errors unless IgnoreUnknown is set.
    /// </summary>
    private static IEnumerable<string> FromArgs(string args)
    {
        var pairs = args.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(a => a.Split('=', 2)).ToList();
        if (pairs.Find(p => p.Length < 2) is [var malformed])
            throw new CniException(CniCode.Environment, $"CNI_ARGS: '{malformed}' is not of the form KEY=VALUE");
        var ignore = pairs.Exists(p =>
            p[0] == "IgnoreUnknown" && p[1] is "1" or "true" or "TRUE" or "True" or "t" or "T"
        );
        foreach (var pair in pairs)
        {
            switch (pair[0])
            {
                case "IP":
                    foreach (var ip in pair[1].Split(',', StringSplitOptions.RemoveEmptyEntries))
                        yield return ip;
                    break;
                case "MAC" or "IgnoreUnknown":
                    break;
                default:
                    if (!ignore)
                    {
                        throw new CniException(
                            CniCode.Environment,
                            $"CNI_ARGS: unknown key '{pair[0]}'. Valid keys: IP, IgnoreUnknown"
                        );
                    }

                    break;
            }
        }
    }
}
