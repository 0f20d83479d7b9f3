using CsCheck;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Users rely on blocks being allocated lowest first. Verifies that this holds although the search skips runs of
/// blocks.
/// </summary>
public class LowestBlockTests
{
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(20);

    /// <summary>The subnets are adjacent, so a run of owned blocks can cross the boundary between them.</summary>
    private static readonly NetworkSpec Two = Spec(
        Request("10.1.0.0/26 10.1.0.64/26", "parent=eth0 block_size=30") with
        {
            Ranges = ["10.1.0.96/27"],
        }
    );

    [Fact]
    public void Claim_always_gets_the_block_that_a_linear_scan_finds()
    {
        var (granted, exhausted) = (0, 0);
        Gen.Select(Gen.Int[0, 19], Gen.Int[0, 99])
            .Array[1, 200]
            .Sample(
                steps =>
                {
                    var state = After(new CreateNetwork(At(), Network('1'), Two), NetworkDecider.Initial);
                    for (var n = 0; n < steps.Length; n++)
                    {
                        var (what, arg) = steps[n];
                        var command = Any(what, arg / 3, At(n, Host("abc"[arg % 3])), state);
                        if (command is ClaimBlock { RequestedAddress: null } claim)
                        {
                            var lowest = Plain(claim, state);
                            Assert.Equal(
                                lowest,
                                (NetworkDecider.Decide(claim, state) as Decision<NetworkEvent>.Accepted)
                                    ?.Events.Cast<BlockClaimed>()
                                    .Single()
                                    .Block
                            );
                            (granted, exhausted) = lowest is null ? (granted, exhausted + 1) : (granted + 1, exhausted);
                        }

                        state = After(command, state);
                    }
                },
                iter: 500,
                threads: 1
            );
        Assert.True(
            granted > 5000 && exhausted > 500,
            $"insufficient coverage: {granted} claims granted, {exhausted} refused"
        );
    }

    private static Domain.Addressing.Prefix? Plain(ClaimBlock claim, NetworkState state) =>
        BlockPlan.FindFirstFree(Two.Subnets.Single(s => s.Prefix == claim.Subnet), Two.Settings, b =>
            state.Blocks.ContainsKey(b) || state.HasLoansIn(b) || state.CooldownUntil(b, claim) is not null
        );

    private static NetworkCommand Any(int what, int arg, Stamp stamp, NetworkState state)
    {
        var wanted = I("10.1.0.2").Offset((ulong)arg * 3);
        var around = new ClaimBlock(stamp, Two.FindSubnet(wanted)!.Prefix, wanted, Rest, state.LastEpoch);
        return what switch
        {
            < 12 => new ClaimBlock(stamp, Two.Subnets[arg % 2].Prefix, null, Rest, state.LastEpoch),
            < 14 => state.FindLender(around) is null ? around : new OfferAddress(stamp, around),
            < 15 => new CloseOffers(stamp),
            < 19 => new ReleaseBlocks(stamp, [.. state.GetClaims(stamp.Host).Skip(arg % 5).Take(1 + (arg % 3))]),
            _ => new TakeBlocks(stamp, Host("abc"[arg % 3])),
        };
    }

    private static NetworkState After(NetworkCommand command, NetworkState state) =>
        NetworkDecider.Decide(command, state) is Decision<NetworkEvent>.Accepted accepted
            ? accepted.Events.Aggregate(state, NetworkDecider.Evolve)
            : state;
}
