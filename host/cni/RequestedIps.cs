using System.Net;

namespace IpvlanActors.Cni;

/// <summary>
/// Addresses requested through the <c>ips</c> capability, <c>args.cni.ips</c> or CNI_ARGS <c>IP=</c>, or chosen by a
/// delegated IPAM plugin.
/// </summary>
/// <param name="Ips">The addresses in order. Prefix lengths are dropped, because the subnet determines them.</param>
internal sealed record RequestedIps(IReadOnlyList<string> Ips)
{
    private static readonly string[] AnyOfEachFamily = ["0.0.0.0/0", "::/0"];

    public static RequestedIps Read(Configuration configuration, string args)
    {
        var runtime = configuration.Root.Object("runtimeConfig") ?? default;
        RefuseMac(runtime.Text("mac"));
        return Of(
            runtime
                .Texts("ips")
                .Concat(((configuration.Root.Object("args") ?? default).Object("cni") ?? default).Texts("ips"))
                .Concat(FromArgs(args))
        );
    }

    public static RequestedIps Of(IEnumerable<string> ips) => new([.. ips.Select(i => i.Split('/')[0]).Distinct()]);

    /// <summary>
    /// Returns the requested addresses, plus the prefix of each range set that contains none of them.
    /// </summary>
    /// <param name="sets">The prefixes that each supply one address, or empty for one address per family.</param>
    public IReadOnlyList<string> Beside(IReadOnlyList<string> sets) =>
        [.. Ips, .. (sets.Count > 0 ? sets : AnyOfEachFamily).Where(s => !Ips.Any(i => IsIn(i, s)))];

    private static bool IsIn(string ip, string subnet) =>
        IPNetwork.TryParse(subnet, out var network)
        && IPAddress.TryParse(ip, out var address)
        && network.Contains(address);

    /// <summary>
    /// Parses semicolon-separated KEY=VALUE pairs. Unknown keys are errors unless IgnoreUnknown is set.
    /// </summary>
    private static IEnumerable<string> FromArgs(string args)
    {
        var pairs = args.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(a => a.Split('=', 2)).ToList();
        if (pairs.Find(p => p.Length < 2) is [var lone])
            throw new CniException(CniCode.Environment, $"CNI_ARGS: '{lone}' is not of the form KEY=VALUE");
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
                case "MAC":
                    RefuseMac(pair[1]);
                    break;
                case "IgnoreUnknown":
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

    private static void RefuseMac(string mac)
    {
        if (mac.Length > 0)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"mac {mac}: not supported, because ipvlan interfaces share their parent's MAC address. Omit it, or "
                    + "use the macvlan plugin with a master that no ipvlan network uses"
            );
        }
    }
}
