using IpvlanActors.Client.Events;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.History;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Recovery;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Folds the typed events of the recovery simulation's merges.</summary>
public sealed class MergeEventsTests
{
    [Fact]
    public void Events_of_a_random_merge_or_recovery_lead_to_its_networks_and_blocks()
    {
        var (merged, joined) = (0, 0);
        for (var seed = 0; seed < 300; seed++)
        {
            var world = new RecoveryWorld(new(Bug.None, []));
            foreach (var step in History.Generate(seed))
                world.Apply(step);
            var (before, fold) = (world.Hosts[0].Cluster.Registry, new EventFold());
            var reports = world.Hosts.Select(h => h.Report()).ToArray();
            var result = RegistryMerge.Run(world.Hosts[0].Now, before, reports, new([.. reports.Select(r => r.Host)]));
            Restate(before, before.Networks.Keys).ToList().ForEach(fold.Apply);
            fold.Apply(Convert(new Domain.Registry.ConflictsChanged(world.Hosts[0].Now, before.State.Conflicts), ""));
            foreach (var stream in result.NetworkEvents)
                stream.ToList().ForEach(e => fold.Apply(Convert(e, stream.Key.Value)));
            result.RegistryEvents.ToList().ForEach(e => fold.Apply(Convert(e, "")));

            var listed = new EventFold();
            Restate(result.After, result.After.State.Networks.Keys).ToList().ForEach(listed.Apply);
            Assert.True(
                listed.Lines.SequenceEqual(fold.Lines),
                $"seed {seed}: {EventFold.Compare("the fold", fold.Lines, listed.Lines).FirstOrDefault()}"
            );
            merged += result.NetworkEvents.Count;

            // A replay to an earlier time lacks what another cluster has brought.
            var past = result.RegistryEvents.Aggregate(new PastRegistry(), (state, e) =>
                state.Apply(e, isEarlier: false)
            );
            if (
                result.RegistryEvents.Any(e => e is Domain.Registry.NetworkNameReserved)
                && result.RegistryEvents.Any(e =>
                    e is Domain.Registry.TombstoneRecorded { Tombstone: Domain.Registry.MergedCluster }
                )
            )
            {
                Assert.NotNull(past.Recovered);
                joined++;
            }
        }

        Assert.NotEqual(0, joined);
        Assert.InRange(merged, 100, int.MaxValue);
    }

    /// <summary>Returns networks and their blocks as events.</summary>
    private static IEnumerable<IpvlanEvent> Restate(RegistrySnapshot registry, IEnumerable<NetworkId> networks) =>
        from id in networks
        let state = registry.Journal(id).State
        where state.Exists
        from stored in state
            .Owners.Select(b =>
                (object)new Domain.Registry.BlockClaimed(state.Created, b.Key, b.Value.Host, b.Value.Epoch)
            )
            .Prepend(new Domain.Registry.NetworkCreated(state.Created, id, state.Spec!))
        select Convert(stored, id.Value);

    private static RegistryEvent Convert(object stored, string network) =>
        TypedEvents.FromRegistry(
            new()
            {
                Name = JournalEvents.Manifest(stored),
                Json = JournalJson.WriteLine(stored),
                NetworkId = network,
            }
        );
}
