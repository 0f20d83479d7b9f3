namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Restates a registry event that subscribers could not use as several ordinary ones: a baseline, or a change of the
/// policy that may not fit in one message.
/// </summary>
public static class EventParts
{
    private const int MaxRules = 40;

    /// <returns>The parts, or none if the event is delivered as it is.</returns>
    public static IEnumerable<object> Split(JournalEntry entry) =>
        entry.Event switch
        {
            RegistryBaseline e => Restate(e.Stamp, e.State),
            OwnershipBaseline { State.Exists: true } e when entry.Network is { } id => Restate(e.Stamp, id, e.State),
            PolicyChanged e when Count(e) > MaxRules && (e with { Claimed = [], Released = [] }) is var rules => Split(
                    rules
                )
                .DefaultIfEmpty(rules),
            _ => [],
        };

    private static IEnumerable<object> Restate(Stamp stamp, RegistryState state) =>
        [
            .. state.Hosts.Select(h => new HostRegistered(stamp, h.Key, h.Value.Name, h.Value.Incarnation)),
            .. state
                .Tombstones.Aliases.OrderBy(alias => alias.Key)
                .Select(alias => new TombstoneRecorded(stamp, new ReplacedNetwork(alias.Key, alias.Value))),
            .. state.Conflicts.IsEmpty ? [] : (object[])[new ConflictsChanged(stamp, state.Conflicts)],
            .. Split(new PolicyChanged(stamp, state.Policy.Term, state.Policy.Revision, [.. state.Policy.Rules], [])),
        ];

    private static IEnumerable<object> Restate(Stamp stamp, NetworkId network, NetworkState state) =>
        [
            new NetworkCreated(state.Created, network, state.Spec!),
            .. state.Owners.Select(block => new BlockClaimed(stamp, block.Key, block.Value.Host, block.Value.Epoch)),
        ];

    private static int Count(PolicyChanged e) =>
        e.Added.Length + e.Removed.Length + e.Claimed.Length + e.Released.Length;

    private static IEnumerable<PolicyChanged> Split(PolicyChanged change) =>
        [
            .. change.Removed.Chunk(MaxRules).Select(rules => change with { Added = [], Removed = [.. rules] }),
            .. change.Added.Chunk(MaxRules).Select(rules => change with { Added = [.. rules], Removed = [] }),
        ];
}
