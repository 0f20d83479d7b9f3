using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni;

/// <summary>
/// Reads the <c>bandwidth</c> capability, which Kubernetes fills from pod annotations. The standard bandwidth plugin
/// requires a veth pair, so this plugin handles the limits itself.
/// </summary>
internal static class RequestedBandwidth
{
    /// <summary>
    /// Annotations have no burst, so runtimes send the largest 31-bit or 32-bit value, in bits or bytes, to mean
    /// "unset". Taken literally, it would allow half a gigabyte before the limit applies.
    /// </summary>
    private const long NoBurst = int.MaxValue;

    private static readonly string[] Subnets = ["shapedSubnets", "unshapedSubnets"];

    /// <returns>The limits, or null if there are none.</returns>
    public static EndpointBandwidth? Read(Configuration configuration)
    {
        if ((configuration.Root.Object("runtimeConfig") ?? default).Object("bandwidth") is not { } given)
            return null;
        if (Array.Find(Subnets, s => given.Texts(s).Any()) is { } subnets)
        {
            throw new CniException(
                CniCode.Unsupported,
                $"runtimeConfig.bandwidth.{subnets}: not supported, because limits apply to all traffic. Remove "
                    + $"{subnets}"
            );
        }

        var limits = new EndpointBandwidth
        {
            IngressRate = given.LongNumber("ingressRate"),
            IngressBurst = Burst(given, "ingressBurst"),
            EgressRate = given.LongNumber("egressRate"),
            EgressBurst = Burst(given, "egressBurst"),
        };
        return limits == new EndpointBandwidth() ? null : limits;
    }

    private static long Burst(JsonElement given, string name) =>
        given.LongNumber(name) is var burst and < NoBurst ? burst : 0;
}
