using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// An immutable index of networks by parent link, used to detect conflicts. The kernel allows only one ipvlan mode and
/// flag per parent, and no macvlan links beside them. The index omits NAT networks, which have no link on their parent.
/// </summary>
public sealed class ParentUsageIndex
{
    private static readonly ImmutableArray<LinkType.Ipvlan?> SharedModes =
    [
        .. from mode in Enum.GetValues<IpvlanMode>()
        from flag in Enum.GetValues<IpvlanFlag>()
        select new LinkType.Ipvlan(mode, flag),
        null,
    ];

    private readonly ImmutableDictionary<Use, SortedMap<NetworkId, NetworkSpec>> _uses;

    private ParentUsageIndex(ImmutableDictionary<Use, SortedMap<NetworkId, NetworkSpec>> uses) => _uses = uses;

    public static ParentUsageIndex None { get; } = new([]);

    public ParentUsageIndex With(string parent, NetworkId network, NetworkSpec spec) =>
        spec.HasNat
            ? this
            : new(
                _uses.SetItem(Use.Create(parent, spec), GetNetworks(Use.Create(parent, spec)).SetItem(network, spec))
            );

    public ParentUsageIndex Without(string parent, NetworkId network, NetworkSpec spec)
    {
        var use = Use.Create(parent, spec);
        var remaining = GetNetworks(use).Remove(network);
        return new(remaining.IsEmpty ? _uses.Remove(use) : _uses.SetItem(use, remaining));
    }

    /// <summary>
    /// Returns another network on the parent with a different mode or flag, or null if there is none.
    /// </summary>
    public NetworkSpec? FindConflict(string parent, NetworkId network, NetworkSpec spec)
    {
        if (spec.HasNat)
            return null;
        foreach (var mode in SharedModes.Remove(spec.LinkType.SharedMode))
        {
            foreach (var (other, otherSpec) in GetNetworks(new(parent, mode)))
            {
                if (other != network)
                    return otherSpec;
            }
        }

        return null;
    }

    /// <summary>Returns the networks on the parent that have the same mode and flag as the given one.</summary>
    public IEnumerable<NetworkId> GetNetworks(string parent, NetworkSpec spec) =>
        GetNetworks(Use.Create(parent, spec)).Keys;

    /// <summary>Formats the error message for a mode or flag conflict on a parent.</summary>
    public static string FormatConflict(NetworkSpec spec, string parent, NetworkSpec other)
    {
        // Docker does not pass the name of a network that it creates.
        var subject = DockerOrigin.IsGenerated(spec.Name) ? "this network" : $"network {spec.Name}";
        var vlan = parent.Contains('.', StringComparison.Ordinal) ? "a different VLAN" : $"a VLAN such as {parent}.10";
        if (spec.LinkType.Kind != other.LinkType.Kind)
        {
            return $"parent {parent} is in use by network {other.Name} with "
                + $"{MacvlanOptions.Link.Format(other.Options)}, but {subject} requires "
                + $"{MacvlanOptions.Link.Format(spec.Options)}. The kernel allows only one of them per parent. Use the "
                + $"same type of link, remove network {other.Name}, or use {vlan}.";
        }

        return $"parent {parent} is in use by network {other.Name} in mode {FormatMode(other)}, but {subject} "
            + $"requires {FormatMode(spec)}. The kernel allows only one mode and flag per parent. Use "
            + $"{FormatMode(other)}, remove network {other.Name}, or use {vlan}."
            + (DockerOrigin.IsGenerated(spec.Name) && spec.Revision == 0 ? SuggestUpdate(spec, other) : "");
    }

    /// <summary>Compose presents an edited network as a new one, before its name is known.</summary>
    private static string SuggestUpdate(NetworkSpec spec, NetworkSpec other)
    {
        NetworkOption[] options = [NetworkOptions.Mode, NetworkOptions.Flag];
        var changes = options
            .Where(o => o.GetRawValue(spec.Options) != o.GetRawValue(other.Options))
            .Select(o => $"-o {o.Format(spec.Options)}");
        return $" If you have edited the definition of {other.Name}, stop its containers on all hosts and run "
            + $"'ipvlanctl network update {string.Join(' ', changes)} {other.Name}'.";
    }

    private static string FormatMode(NetworkSpec spec) => $"{spec.Mode}/{spec.Flag}".ToLowerInvariant();

    private SortedMap<NetworkId, NetworkSpec> GetNetworks(Use use) =>
        _uses.GetValueOrDefault(use, SortedMap<NetworkId, NetworkSpec>.Empty);

    private readonly record struct Use(string Parent, LinkType.Ipvlan? Mode)
    {
        public static Use Create(string parent, NetworkSpec spec) => new(parent, spec.LinkType.SharedMode);
    }
}
