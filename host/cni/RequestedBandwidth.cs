using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni;

/// <summary>
/// Reads the <c>bandwidth</c> capability, which Kubernetes fills from pod annotations. The standard bandwidth plugin
/// requires a veth pair, so this plugin handles the limits itself.
/// </summary>
internal static class RequestedBandwidth
{
    /// <summary>
    /// Burst sizes from this value up mean "unset". Pod annotations cannot specify a burst, so runtimes send the
    /// largest 31-bit or 32-bit value, in bits or bytes. Taken literally, it would let half a gigabyte bypass the
    /// limit.
    /// </summary>
    private const long UnsetBurst = int.MaxValue;

    private static readonly string[] SubnetKeys = ["shapedSubnets", "unshapedSubnets"];

    /// <returns>The limits, or null if there are none.</returns>
    public static EndpointBandwidth? Read(Configuration configuration)
    {
        if ((configuration.Root.ReadObject("runtimeConfig") ?? default).ReadObject("bandwidth") is not { } bandwidth)
            return null;
        if (Array.Find(SubnetKeys, s => bandwidth.ReadStrings(s).Any()) is { } subnets)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"runtimeConfig.bandwidth.{subnets}: not supported, because limits apply to all traffic. Remove "
                    + $"{subnets}"
            );
        }

        var limits = new EndpointBandwidth
        {
            IngressRate = bandwidth.ReadInt64("ingressRate"),
            IngressBurst = ReadBurst(bandwidth, "ingressBurst"),
            EgressRate = bandwidth.ReadInt64("egressRate"),
            EgressBurst = ReadBurst(bandwidth, "egressBurst"),
        };
        return limits == new EndpointBandwidth() ? null : limits;
    }

    /// <summary>Returns the subsets of the limits to try if they are refused, and the directions each omits.</summary>
    public static IEnumerable<(EndpointBandwidth? Limits, string Omitted)> GetFallbacks(EndpointBandwidth limits)
    {
        if (limits.IngressRate == 0 || limits.EgressRate == 0)
            return [(null, limits.IngressRate == 0 ? "egress" : "ingress")];
        return
        [
            (limits with { IngressRate = 0, IngressBurst = 0 }, "ingress"),
            (limits with { EgressRate = 0, EgressBurst = 0 }, "egress"),
            (null, "both"),
        ];
    }

    private static long ReadBurst(JsonElement bandwidth, string name) =>
        bandwidth.ReadInt64(name) is var burst and < UnsetBurst ? burst : 0;
}
