using System.Globalization;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// Reads how full conntrack tables are. Each namespace has its own count, and the host's limit. One instance reads any
/// number of them through one connection, whose <see cref="Sysctls"/> keep the cost of each constant.
/// </summary>
public sealed class TrackingTables : IDisposable
{
    private readonly NetlinkConnection _connection = new();

    /// <summary>Returns the use of the host's table, or null if it has no limit.</summary>
    public TrackingUse? ReadHost() => _connection.UseSysctls(Read);

    /// <summary>Returns the use in the container of the link with this alias, or null if it has no limit.</summary>
    /// <exception cref="IOException">The container cannot be entered.</exception>
    public TrackingUse? Read(Sandbox sandbox, string alias)
    {
        using var container = PathInspector.FindContainer(_connection, sandbox, alias);
        return container is null ? null : _connection.UseSysctls(container.Namespace, Read);
    }

    public void Dispose() => _connection.Dispose();

    internal static TrackingUse? Read(Sysctls sysctls) =>
        (ReadNumber(sysctls, "count"), ReadNumber(sysctls, "max")) is ({ } count, { } limit and > 0)
            ? new(count, limit)
            : null;

    private static long? ReadNumber(Sysctls sysctls, string name) =>
        long.TryParse(sysctls.Read($"netfilter/nf_conntrack_{name}"), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
}
