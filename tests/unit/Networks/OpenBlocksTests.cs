using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Verifies that the index of blocks with free addresses always matches a full scan.</summary>
public class OpenBlocksTests
{
    private static readonly TimeSpan Cooldown = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Index_lists_exactly_the_blocks_with_free_addresses_after_random_commands(int seed)
    {
        var random = new Random(seed);
        var spec = Spec("10.1.0.0/26 10.2.0.0/27 2001:db8::/122", "parent=eth0");
        var state = HostNetworkDecider.Evolve(
            HostNetworkDecider.Initial,
            new NetworkAttached(At(), Network('1'), spec, ParentLink.Given(Link("eth0")), Noon)
        );
        var (epoch, accepted) = (0L, 0);

        for (var step = 0; step < 1500; step++)
        {
            var subnet = spec.Subnets[random.Next(3)];
            var address = subnet.Prefix.First.Offset((ulong)random.Next(1 << subnet.Prefix.HostBits));
            var block =
                random.Next(8) == 0 ? Prefix.Single(address) : BlockPlan.GetBlock(address, subnet, spec.Settings);
            var at = At(step / 20.0);
            HostNetworkCommand command = random.Next(12) switch
            {
                // Skip prefixes inside a block that this host already owns: it only borrows from other hosts.
                0 or 1 when state.Blocks.FindLongestMatch(block) is null => new ReceiveBlock(at, block, ++epoch),
                2 => new LendOutAddress(at, address, HostB, ++epoch, []),
                3 => new TakeBackAddress(
                    at,
                    address,
                    state.FindBlock(address)?.Value.Lent.GetValueOrDefault(address)?.Epoch ?? 0
                ),
                4 => new LoseBlock(at, block, state.Blocks.GetValueOrDefault(block)?.Epoch ?? 0),
                5 => new SurrenderIdle(at, [.. IdleBlocks.FindReleasable(state, at.At, Cooldown, [])], Cooldown, []),
                6 or 7 or 8 => new ReleaseAddresses(at, Endpoint(random.Next(60))),
                _ => CreateRequest(
                    at,
                    Endpoint(random.Next(60)),
                    random.Next(3) == 0 ? Prefix.Single(address) : subnet.Prefix
                ),
            };
            if (command is AllocateAddresses { RequestedAddresses: [{ IsSingle: false }] } request)
            {
                Assert.Equal(
                    FindBestCandidate(subnet, request, state),
                    AddressSelector.Choose(subnet.Prefix, request, state).Address is { } chosen
                        ? ToCandidate(chosen, request, state)
                        : null
                );
            }

            if (
                HostNetworkDecider.Decide(command, state)
                is not Decision<HostNetworkEvent>.Accepted { Events: { IsEmpty: false } events }
            )
            {
                continue;
            }

            state = events.Aggregate(state, HostNetworkDecider.Evolve);
            accepted++;
            foreach (var each in spec.Subnets)
                Assert.Equal(ScanAvailableBlocks(each, state), state.GetAvailableBlocks(each).Select(b => b.Key));
            foreach (var (holder, held) in state.Holders)
            {
                Assert.All(held.Addresses, a =>
                    Assert.Equal(holder, state.FindBlock(a) is { } own ? own.Value.Used.GetValueOrDefault(a) : holder)
                );
            }
        }

        Assert.InRange(accepted, 300, 1500);
    }

    private static AllocateAddresses CreateRequest(Stamp at, EndpointId endpoint, Prefix requested) =>
        new(at, endpoint, $"e{endpoint.Short}", [requested], [], [], Cooldown);

    /// <summary>
    /// Returns the lowest free address that is past its reuse cooldown. If all are in cooldown, returns only the
    /// earliest release time. Returns null if no address is free.
    /// </summary>
    private static (Ip? Address, DateTimeOffset Since)? FindBestCandidate(
        SubnetSpec subnet,
        AllocateAddresses c,
        HostNetworkState state
    )
    {
        var free = ScanAvailableBlocks(subnet, state)
            .SelectMany(b =>
                Enumerable
                    .Range(0, 1 << b.HostBits)
                    .Select(n => b.First.Offset((ulong)n))
                    .Where(a => state.FindBlock(a)!.Value.Key == b && IsFree(a, state.Blocks[b], subnet))
            )
            .Order()
            .Select(a => ToCandidate(a, c, state))
            .ToList();
        return free.Count == 0 ? null
            : free.Find(f => f.Address is not null) is { Address: not null } available ? available
            : free.MinBy(f => f.Since);
    }

    /// <returns>
    /// The address if its reuse cooldown is over. Otherwise only its release time, so that ties compare equal.
    /// </returns>
    private static (Ip? Address, DateTimeOffset Since) ToCandidate(
        Ip address,
        AllocateAddresses c,
        HostNetworkState state
    )
    {
        var since = state.FindBlock(address)!.Value.Value.CoolingDown.GetValueOrDefault(address);
        return since + c.Cooldown <= c.Stamp.At ? (address, default) : (null, since);
    }

    private static bool IsFree(Ip address, OwnBlock block, SubnetSpec subnet)
    {
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        return address >= from
            && address <= to
            && subnet.DescribeReservation(address) is null
            && !block.Used.ContainsKey(address)
            && !block.Lent.ContainsKey(address);
    }

    private static IEnumerable<Prefix> ScanAvailableBlocks(SubnetSpec subnet, HostNetworkState state)
    {
        return state
            .Blocks.Where(b =>
                subnet.Prefix.Contains(b.Key)
                && !BlockPlan.IsLoan(b.Key, state.Spec!)
                && Enumerable
                    .Range(0, 1 << b.Key.HostBits)
                    .Any(n => IsFree(b.Key.First.Offset((ulong)n), b.Value, subnet))
            )
            .Select(b => b.Key);
    }
}
