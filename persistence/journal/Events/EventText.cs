using System.Globalization;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Journal.Events;

/// <summary>Formats the values in the descriptions of events.</summary>
internal static class EventText
{
    private const int ShortIdLength = 12;

    public static string FormatTime(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    public static string Format(AddressKind kind) =>
        kind switch
        {
            AddressKind.Explicit => "requested explicitly",
            AddressKind.Reserved => "reserved for a future endpoint",
            _ => "lowest free address",
        };

    public static string Format(NetworkSpec spec)
    {
        var subnets = spec.Subnets.Select(s => $"{s.Prefix}{(s.Gateway is { } gateway ? $" gateway {gateway}" : "")}");
        var parent = spec.IsIsolated ? "isolated" : $"on {Format(spec.Parents)}";
        var mode = spec.HasNat ? "nat" : $"{Lower(spec.Mode)} {Lower(spec.Flag)}";
        return $"{spec.Name}, {mode} {parent}, {string.Join(", ", subnets)}".TrimEnd(' ', ',');
    }

    public static string Format(ParentLink link) =>
        link.Made switch
        {
            ParentKind.Vlan => $"{link.Name} (VLAN {link.Vlan} of {link.Base})",
            ParentKind.Container => $"{link.Name} (in each container)",
            ParentKind.Dummy => $"{link.Name} (dummy)",
            _ => link.Name.Value,
        };

    public static string Short(HostId host) => host.ToString()[..ShortIdLength];

    /// <summary>
    /// A registry that rebuilds its journal writes the event itself, and does not know who first requested it.
    /// </summary>
    public static string FormatOrigin(Stamp stamp) =>
        $"{(stamp.Asker == Stamp.Node ? "recorded" : "requested")} on host {Short(stamp.Host)}";

    private static string Format(ParentChoice parents) =>
        string.Join(
            ", ",
            parents.ByHost.Select(h => $"{h.Value} at {h.Key}").Prepend(parents.Name).Where(p => p.Length > 0)
        ) + (parents.InContainer ? " (in each container)" : "");

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
