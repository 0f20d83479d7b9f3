using System.Reflection;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Deciding;

/// <summary>
/// Tests properties that every decider (the pure functions that turn commands into events and events into state) must
/// satisfy for any sequence of commands or events.
/// </summary>
public class DeciderPropertyTests
{
    [Fact]
    public void Registry_commands_are_idempotent() =>
        AssertIdempotent<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(Any.RegistryCommand);

    [Fact]
    public void Network_commands_are_idempotent() =>
        AssertIdempotent<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(Any.NetworkCommand);

    [Fact]
    public void Host_network_commands_are_idempotent() =>
        AssertIdempotent<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>(
            Any.HostNetworkCommand
        );

    [Fact]
    public void Endpoint_commands_are_idempotent() =>
        AssertIdempotent<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>(Any.EndpointCommand);

    [Fact]
    public void Applying_any_sequence_of_events_never_throws()
    {
        AssertEvolveNeverThrows<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(Any.RegistryEvent);
        AssertEvolveNeverThrows<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(Any.NetworkEvent);
        AssertEvolveNeverThrows<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>(
            Any.HostNetworkEvent
        );
        AssertEvolveNeverThrows<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>(Any.EndpointEvent);
        AssertEvolveNeverThrows<HostDecider, HostCommand, HostEvent, HostState>(Any.HostEvent);
    }

    [Fact]
    public void No_address_is_allocated_to_two_endpoints_on_a_host() =>
        Any
            .HostNetworkCommand.Array[1, 60]
            .Seeded()
            .Sample(
                commands =>
                {
                    var state = HostNetworkDecider.Initial;
                    foreach (var command in commands)
                    {
                        state = Execute<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>(
                            state,
                            command
                        );
                        var held = state.Holders.SelectMany(h => h.Value.Addresses).ToList();
                        Assert.Equal(held.Count, held.Distinct().Count());
                        Assert.Equal(state.Holders.Count, state.Holders.Select(h => h.Value.Name).Distinct().Count());
                        foreach (var (endpoint, holder) in state.Holders)
                        {
                            Assert.All(holder.Addresses, a =>
                                Assert.True(
                                    state.FindBlock(a) is { } block
                                        ? block.Value.Used[a] == endpoint && !block.Value.Lent.ContainsKey(a)
                                        : state.Lost.Keys.Any(b => b.Contains(a))
                                )
                            );
                            Assert.InRange(holder.Addresses.Length, 1, 3);
                            Assert.All(holder.Addresses, a =>
                                Assert.True(
                                    state.Spec!.FindSubnet(a) is { } s
                                        && s.IsUsable(a)
                                        && s.DescribeReservation(a) is null
                                )
                            );
                        }

                        Assert.Equal(
                            held.Count(a => state.FindBlock(a) is not null),
                            state.Blocks.Values.Sum(b => b.Used.Count)
                        );
                        Assert.All(state.Blocks.Values, b => Assert.Empty(b.Used.Keys.Intersect(b.CoolingDown.Keys)));
                    }
                },
                iter: 1000
            );

    [Fact]
    public void Every_block_assignment_gets_a_higher_sequence_number_and_overlaps_no_other_block() =>
        Any
            .NetworkCommand.Array[1, 60]
            .Seeded()
            .Sample(
                commands =>
                {
                    var (state, claims, last) = (NetworkDecider.Initial, new HashSet<(Prefix, long)>(), 0L);
                    foreach (var command in commands)
                    {
                        if (NetworkDecider.Decide(command, state) is not Decision<NetworkEvent>.Accepted accepted)
                            continue;
                        foreach (var @event in accepted.Events)
                        {
                            if (@event is BlockClaimed claimed)
                            {
                                Assert.True(claims.Add((claimed.Block, claimed.Epoch)));
                                Assert.True(claimed.Epoch > last);
                                Assert.DoesNotContain(state.Owners, o =>
                                    claimed.Block.Overlaps(o.Key)
                                    && (o.Key != claimed.Block || o.Value.Host != claimed.Owner)
                                );
                                Assert.Contains(state.Spec!.Subnets, s => s.Prefix.Contains(claimed.Block));
                            }

                            state = NetworkDecider.Evolve(state, @event);
                            Assert.True(state.LastEpoch >= last);
                            last = state.LastEpoch;
                        }
                    }
                },
                iter: 1000
            );

    [Fact]
    public void Owner_map_lists_exactly_the_assigned_blocks_and_the_addresses_lent_between_hosts() =>
        Any
            .NetworkCommand.Array[1, 60]
            .Seeded()
            .Sample(
                commands =>
                {
                    var state = NetworkDecider.Initial;
                    foreach (var command in commands)
                    {
                        state = Execute<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(state, command);
                        var loans = state.Loans.Values.Select(l =>
                            KeyValuePair.Create(l.Prefix, new BlockOwner(l.To, l.Epoch, !l.Agreed))
                        );
                        Assert.True(state.Blocks.SetItems(loans).SequenceEqual(state.Owners));
                    }
                },
                iter: 1000
            );

    [Fact]
    public void Network_names_and_subnets_are_unique_in_the_cluster() =>
        Any
            .RegistryCommand.Array[1, 40]
            .Seeded()
            .Sample(
                commands =>
                {
                    var state = RegistryDecider.Initial;
                    foreach (var command in commands)
                        state = Execute<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(state, command);
                    var subnets = state.Networks.Values.SelectMany(n => n.Subnets).Select(s => s.Prefix).ToList();
                    Assert.All(subnets, s => Assert.Single(subnets, s.Overlaps));
                    Assert.Equal(state.Networks.Count, state.Networks.Values.Select(n => n.Name).Distinct().Count());
                },
                iter: 500
            );

    [Fact]
    public void Every_command_type_is_handled_and_every_event_type_can_change_the_state()
    {
        AssertAllCasesHandled<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(
            Any.RegistryCommand,
            Any.RegistryEvent
        );
        AssertAllCasesHandled<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(
            Any.NetworkCommand,
            Any.NetworkEvent
        );
        AssertAllCasesHandled<HostNetworkDecider, HostNetworkCommand, HostNetworkEvent, HostNetworkState>(
            Any.HostNetworkCommand,
            Any.HostNetworkEvent
        );
        AssertAllCasesHandled<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>(
            Any.EndpointCommand,
            Any.EndpointEvent
        );
        AssertAllCasesHandled<HostDecider, HostCommand, HostEvent, HostState>(Any.HostCommand, Any.HostEvent);
    }

    /// <summary>
    /// Asserts that repeating a command yields no events, with two exceptions. Every host start is recorded. A repeated
    /// request for an address block means that the response was lost, so the block is assigned again.
    /// </summary>
    private static void AssertIdempotent<TDecider, TCommand, TEvent, TState>(Gen<TCommand> command)
        where TDecider : IDecider<TCommand, TEvent, TState> =>
        command
            .Array[1, 30]
            .Seeded()
            .Sample(
                commands =>
                {
                    var state = TDecider.Initial;
                    foreach (var c in commands)
                    {
                        state = Execute<TDecider, TCommand, TEvent, TState>(state, c);
                        if (c is not ClaimBlock && TDecider.Decide(c, state) is Decision<TEvent>.Accepted repeated)
                            Assert.Empty(repeated.Events);
                    }
                },
                iter: 1000
            );

    private static void AssertEvolveNeverThrows<TDecider, TCommand, TEvent, TState>(Gen<TEvent> @event)
        where TDecider : IDecider<TCommand, TEvent, TState> =>
        @event
            .Array[0, 30]
            .Seeded()
            .Sample(events => Assert.NotNull(events.Aggregate(TDecider.Initial, TDecider.Evolve)), iter: 1000);

    /// <summary>
    /// Samples until every command and event type is covered. Some take effect only in rare states: for example, an
    /// address must be lent before it can be returned.
    /// </summary>
    private static void AssertAllCasesHandled<TDecider, TCommand, TEvent, TState>(
        Gen<TCommand> command,
        Gen<TEvent> @event
    )
        where TDecider : IDecider<TCommand, TEvent, TState>
    {
        const int Rounds = 50;
        var cases = Gen.Select(@event.Array[0, 12], command.Array[1, 12], @event).Seeded();
        var (decided, evolved) = (new HashSet<Type>(), new HashSet<Type>());
        if (typeof(TEvent) == typeof(HostEvent))
            evolved.Add(typeof(JournalCompacted)); // an audit record in a stream of its own

        for (
            var round = 0;
            round < Rounds
                && !(
                    decided.SetEquals(GetSubtypes(typeof(TCommand))) && evolved.SetEquals(GetSubtypes(typeof(TEvent)))
                );
            round++
        )
        {
            cases.Sample(Try, iter: 1000);
        }

        Assert.Equal(GetSubtypes(typeof(TCommand)), decided.OrderBy(t => t.Name));
        Assert.Equal(GetSubtypes(typeof(TEvent)), evolved.OrderBy(t => t.Name));

        void Try(TEvent[] before, TCommand[] commands, TEvent e)
        {
            // Commands run in sequence from the initial state. Events are applied in arbitrary order.
            Assert.NotNull(commands.Aggregate(TDecider.Initial, Execute<TDecider, TCommand, TEvent, TState>));
            decided.UnionWith(commands.Select(c => c!.GetType()));

            var state = before.Aggregate(TDecider.Initial, TDecider.Evolve);
            if (!ReferenceEquals(state, TDecider.Evolve(state, e)))
                evolved.Add(e!.GetType());
        }
    }

    private static TState Execute<TDecider, TCommand, TEvent, TState>(TState state, TCommand command)
        where TDecider : IDecider<TCommand, TEvent, TState> =>
        TDecider.Decide(command, state) is Decision<TEvent>.Accepted accepted
            ? accepted.Events.Aggregate(state, TDecider.Evolve)
            : state;

    private static IEnumerable<Type> GetSubtypes(Type baseType) =>
        Assembly.GetAssembly(baseType)!.GetTypes().Where(t => t.BaseType == baseType).OrderBy(t => t.Name);
}
