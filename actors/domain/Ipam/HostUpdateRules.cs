namespace IpvlanActors.Domain.Ipam;

/// <summary>Decides a host's part in a network update.</summary>
internal static class HostUpdateRules
{
    private const int MaxListed = 5;

    /// <summary>
    /// Releases the blocks that the update affects. The host then cannot create an affected endpoint, because the
    /// registry grants no blocks until the update has ended.
    /// </summary>
    public static Decision<HostNetworkEvent> Prepare(PrepareUpdate c, HostNetworkState state)
    {
        var impact = UpdateImpact.Of(state.Spec!, c.Spec, c.HostName);
        var checks = impact.Cleared.Concat(impact.Reserved.Select(a => (Prefix.Single(a), $"reserve {a}")));
        return FindObstacle(checks, state, c.HostName) is { } obstacle
            ? Outcome.Refuse<HostNetworkEvent>(RefusalCodes.NetworkInUse, $"cannot {obstacle}. Remove them first.")
            : Outcome.Accept<HostNetworkEvent>([.. Surrender(c.Stamp, impact, state)]);
    }

    public static Decision<HostNetworkEvent> Apply(ApplyUpdate c, HostNetworkState state)
    {
        if (!c.Spec.Supersedes(state.Spec!))
            return Outcome.Accept<HostNetworkEvent>([]);
        if (c.Spec.Parents.InContainer && state.Binding is not null)
            return new Decision<HostNetworkEvent>.Refused(ParentChoice.UnsupportedByRuntime(c.Spec.Name));
        var impact = UpdateImpact.Of(state.Spec!, c.Spec, c.HostName);
        if (FindObstacle(impact.Cleared, state, c.HostName) is { } obstacle)
        {
            return Outcome.Refuse<HostNetworkEvent>(
                RefusalCodes.NetworkInUse,
                $"the network was updated, but this host cannot {obstacle}. Remove them, or revert the update."
            );
        }

        List<HostNetworkEvent> events =
        [
            .. Surrender(c.Stamp, impact, state),
            new NetworkUpdateApplied(c.Stamp, c.Spec, c.Parent),
        ];
        if (c.Parent != state.Parent && c.Parent.Made is ParentKind.Vlan or ParentKind.Dummy)
            events.Add(new ParentLinkCreated(c.Stamp, c.Parent));
        return Outcome.Accept<HostNetworkEvent>([.. events]);
    }

    /// <summary>Indexes the blocks again, because their free addresses depend on the range and reservations.</summary>
    public static HostNetworkState Evolve(HostNetworkState state, NetworkUpdateApplied e) =>
        (
            state with
            {
                Spec = e.Spec,
                Parent = e.Parent,
                OwnsParent = state.OwnsParent && e.Parent == state.Parent,
            }
        ).With(state.Blocks, []);

    private static IEnumerable<HostNetworkEvent> Surrender(Stamp stamp, UpdateImpact impact, HostNetworkState state) =>
        state.Blocks.Where(b => impact.Clears(b.Key)).Select(b => new BlockSurrendered(stamp, b.Key, b.Value.Epoch));

    private static string? FindObstacle(
        IEnumerable<(Prefix Prefix, string Change)> checks,
        HostNetworkState state,
        string hostName
    )
    {
        foreach (var (prefix, change) in checks)
        {
            if (state.GetHolderNames(prefix).ToList() is not { Count: > 0 } names)
                continue;
            if (names.Count > 1)
                names.Remove(AddressHolder.HostName);
            var more = names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "";
            return $"{change}: network {state.Spec!.Name} has affected endpoints "
                + $"({string.Join(", ", names.Take(MaxListed))}{more}) on host {hostName}";
        }

        return null;
    }
}
