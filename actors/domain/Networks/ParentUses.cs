using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// An immutable index of networks by parent link, used to detect conflicts. The kernel allows only one ipvlan mode and
/// flag per parent.
/// </summary>
public sealed class ParentUses
{
    private static readonly ImmutableArray<(IpvlanMode Mode, IpvlanFlag Flag)> Ways =
    [
        .. from mode in Enum.GetValues<IpvlanMode>() from flag in Enum.GetValues<IpvlanFlag>() select (mode, flag),
    ];

    private readonly ImmutableDictionary<Use, SortedMap<NetworkId, NetworkSpec>> _uses;

    private ParentUses(ImmutableDictionary<Use, SortedMap<NetworkId, NetworkSpec>> uses) => _uses = uses;

    public static ParentUses None { get; } = new([]);

    public ParentUses With(string parent, NetworkId network, NetworkSpec spec) =>
        new(_uses.SetItem(Use.Of(parent, spec), By(Use.Of(parent, spec)).SetItem(network, spec)));

    public ParentUses Without(string parent, NetworkId network, NetworkSpec spec)
    {
        var use = Use.Of(parent, spec);
        var left = By(use).Remove(network);
        return new(left.IsEmpty ? _uses.Remove(use) : _uses.SetItem(use, left));
    }

    /// <summary>
    /// Returns another network on the parent with a different mode or flag, or null if there is none.
    /// </summary>
    public NetworkSpec? Against(string parent, NetworkId network, NetworkSpec spec)
    {
        foreach (var (mode, flag) in Ways)
        {
            if ((mode, flag) == (spec.Mode, spec.Flag))
                continue;
            foreach (var (other, its) in By(new(parent, mode, flag)))
            {
                if (other != network)
                    return its;
            }
        }

        return null;
    }

    /// <summary>Formats the error message for a mode or flag conflict on a parent.</summary>
    public static string Conflict(NetworkSpec spec, string parent, NetworkSpec other) =>
        $"parent {parent} is in use by network {other.Name} in mode {Words(other)}, but network {spec.Name} requires "
        + $"{Words(spec)}. The kernel allows only one mode and flag per parent. Use {Words(other)}, or a different "
        + $"parent such as the VLAN {parent}.10.";

    private static string Words(NetworkSpec spec) => $"{spec.Mode}/{spec.Flag}".ToLowerInvariant();

    private SortedMap<NetworkId, NetworkSpec> By(Use use) =>
        _uses.GetValueOrDefault(use, SortedMap<NetworkId, NetworkSpec>.Empty);

    private readonly record struct Use(string Parent, IpvlanMode Mode, IpvlanFlag Flag)
    {
        public static Use Of(string parent, NetworkSpec spec) => new(parent, spec.Mode, spec.Flag);
    }
}
