namespace IpvlanActors.Domain.Networks;

/// <summary>The addresses that must be unused on one host before a network update can proceed.</summary>
/// <param name="Cleared">The subnets that must have no endpoints, each with the change that requires it.</param>
/// <param name="Reserved">The addresses that the update reserves.</param>
public sealed record UpdateImpact(ImmutableArray<(Prefix Subnet, string Change)> Cleared, ImmutableArray<Ip> Reserved)
{
    public bool IsEmpty => Cleared.IsEmpty && Reserved.IsEmpty;

    /// <summary>Whether the update affects addresses from the LAN, which a host uses without owning a block.</summary>
    public bool AffectsAllHosts => Cleared.Any(c => c.Subnet.IsDefault);

    public static UpdateImpact Of(NetworkSpec old, NetworkSpec next, string hostName)
    {
        var option = FindDisruptiveOption(old, next, hostName);
        var cleared = ImmutableArray.CreateBuilder<(Prefix, string)>();
        var reserved = ImmutableArray.CreateBuilder<Ip>();
        foreach (var subnet in old.Subnets)
        {
            var after = next.Subnets.FirstOrDefault(s => s.Prefix == subnet.Prefix);
            if (after is null)
                cleared.Add((subnet.Prefix, $"remove subnet {subnet.Prefix}"));
            else if (option is not null)
                cleared.Add((subnet.Prefix, $"change {option}"));
            else if (after.Gateway != subnet.Gateway)
                cleared.Add((subnet.Prefix, $"change the gateway of {subnet.Prefix}"));
            else
                reserved.AddRange(after.Reserved.Values.Except(subnet.Reserved.Values));
        }

        foreach (var family in (ReadOnlySpan<IpFamily>)[IpFamily.V4, IpFamily.V6])
        {
            if (option is not null && LanAddressing.IsUsed(old.Options, family))
                cleared.Add((Prefix.Create(Ip.FromBits(0, 0, family), 0), $"change {option}"));
        }

        return new(cleared.ToImmutable(), reserved.ToImmutable());
    }

    /// <summary>Returns whether the host must select its parent link again.</summary>
    public static bool ChangesParent(NetworkSpec old, NetworkSpec next, string hostName) =>
        old.Parents.ForHost(hostName) != next.Parents.ForHost(hostName)
        || (old.IsIsolated, old.Parents.InContainer) != (next.IsIsolated, next.Parents.InContainer);

    /// <summary>Returns whether the update changes only labels that have no effect on the kernel.</summary>
    public static bool ChangesOnlyLabels(NetworkSpec old, NetworkSpec next) =>
        old.LinkType == next.LinkType && old.Equals(next with { Labels = old.Labels, Revision = old.Revision });

    /// <summary>Returns whether the host must release the block.</summary>
    public bool Clears(Prefix block) => Cleared.Any(c => c.Subnet.Contains(block));

    /// <summary>Returns whether the block's owner must agree to the update.</summary>
    public bool Affects(Prefix block) => Clears(block) || Reserved.Any(block.Contains);

    private static string? FindDisruptiveOption(NetworkSpec old, NetworkSpec next, string hostName) =>
        ChangesParent(old, next, hostName)
            ? "the parent"
            : NetworkOptions
                .All.Where(o => o != NetworkOptions.Parent && o != NetworkOptions.ParentAt)
                .OrderBy(o => o != NetworkOptions.Nat) // It implies changes of the mode and flag.
                .FirstOrDefault(o =>
                    o.Effect == ChangeEffect.RequiresNoEndpoints
                    && o.GetActiveValue(old.Options) != o.GetActiveValue(next.Options)
                )
                ?.Key
                ?? (old.LinkType == next.LinkType ? null : $"the label {NatDefinition.PodNetworkLabel}");
}
