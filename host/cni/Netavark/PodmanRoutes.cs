using System.Globalization;
using System.Net;
using System.Text.Json;

namespace IpvlanActors.Cni.Netavark;

/// <summary>Converts a Podman network's <c>--route</c> and <c>metric</c> options to a container's routes.</summary>
internal static class PodmanRoutes
{
    /// <summary>Returns the routes from <c>podman network create --route</c> in iproute2 syntax.</summary>
    /// <exception cref="CniException">A route is invalid.</exception>
    public static List<string> Read(JsonElement network) => [.. network.ReadObjects("routes").Select(Format)];

    /// <summary>Adds the network's default routes, which the daemon omits if a join lists routes.</summary>
    public static List<string> AddDefaults(List<string> routes, ClusterNetwork network, uint? metric) =>
        [
            .. routes,
            .. network
                .Subnets.Where(s =>
                    !network.IsIsolated && !network.IsInternal && (network.Mode != "l2" || s.Gateway.Length > 0)
                )
                .Select(s => PodmanNetwork.IsV6(s.Prefix) ? "::/0" : "0.0.0.0/0")
                .Concat(network.UsesDhcp ? ["0.0.0.0/0"] : [])
                .Distinct()
                .Where(all => !routes.Exists(r => r.StartsWith(all + " ", StringComparison.Ordinal)))
                .Select(all => all + FormatMetric(metric ?? 0)),
        ];

    private static string Format(JsonElement route)
    {
        var (destination, gateway) = (route.ReadString("destination"), route.ReadString("gateway"));
        if (
            !IPNetwork.TryParse(destination, out var prefix)
            || !IPAddress.Parse(destination.Split('/')[0]).Equals(prefix.BaseAddress)
        )
        {
            throw CreateError(destination, "the destination must be a prefix without host bits, such as 10.0.0.0/8");
        }
        var metric = FormatMetric(route.ReadInt64("metric"));
        return (route.ReadString("route_type"), gateway) switch
        {
            ("" or "unicast", "") => throw CreateError(destination, "a gateway is required"),
            ("" or "unicast", _) when PodmanNetwork.IsV6(gateway) != PodmanNetwork.IsV6(destination) =>
                throw CreateError(destination, $"gateway {gateway} must be in the same address family"),
            ("" or "unicast", _) => $"{destination} via {gateway}{metric}",
            (("blackhole" or "unreachable" or "prohibit") and var type, "") => $"{type} {destination}{metric}",
            var (type, _) => throw CreateError(
                destination,
                $"invalid type '{type}'. Specify either a gateway, or one of blackhole, unreachable and prohibit"
            ),
        };
    }

    private static string FormatMetric(long metric) =>
        metric == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" metric {metric}");

    private static CniException CreateError(string destination, string reason) =>
        new(CniCode.InvalidConfiguration, $"--route {destination}: {reason}");
}
