using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Injects an exception into the registry or a network actor and verifies that callers can keep using the registry.
/// </summary>
public sealed partial class RegistryActorTests
{
    [Fact]
    public async Task Interrupted_block_request_succeeds_on_retry()
    {
        await StartSupervised();
        var other = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        await AssertFailsAt("block-claim.journaled", () => Claim(One, Id('a')));
        var again = Assert.IsType<BlockGranted>(await RetryTransient(() => Claim(One, Id('a'))));
        Assert.NotEqual(other.Block, again.Block);
        Assert.Equal(2, (await Catalogue()).Networks[Id('a')].Blocks.Count);
    }

    [Fact]
    public async Task Interrupted_block_release_succeeds_on_retry()
    {
        await StartSupervised();
        var block = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        var release = new ReleaseBlocksRequest(At(Two), Id('a'), [new(block.Block, block.Epoch)]);
        await AssertFailsAt("block-release.released", () => Ask(release));
        Assert.IsType<BlocksReleased>(await RetryTransient(() => Ask(release)));
        Assert.Empty((await Catalogue()).Networks[Id('a')].Blocks);
    }

    [Theory]
    [InlineData("host-forget.journaled")]
    [InlineData("host-forget.taken")]
    public async Task Blocks_are_reclaimed_automatically_after_an_interrupted_host_removal(string point)
    {
        await StartSupervised();
        await Claim(One, Id('a'));
        await Claim(Two, Id('a'));
        await AssertFailsAt(point, () => Ask(new ForgetHostRequest(At(One), Two)));
        await AwaitAssertAsync(
            async () => Assert.Equal(One, Assert.Single((await Catalogue()).Networks[Id('a')].Blocks).Value.Host),
            WaitTimeout
        );
    }

    [Theory]
    [InlineData("loan.offered", false)]
    [InlineData("loan.agreed", true)]
    [InlineData("loan.lent", true)]
    public async Task Interrupted_request_to_borrow_an_address_succeeds_on_retry(string point, bool reachesOwner)
    {
        await StartSupervised();
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        await Claim(Two, Id('a'));
        var borrow = new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.9"));
        var first = AssertFailsAt(point, () => Ask(borrow));
        if (reachesOwner)
            await Agree();
        await first;

        var again = RetryTransient(() => Ask(borrow));
        if (point != "loan.lent")
            await Agree();
        Assert.Equal("10.1.0.9/32", Assert.IsType<BlockGranted>(await again).Block.ToString());
        Assert.Equal(2, (await Catalogue()).Networks[Id('a')].Blocks.Count);

        async Task Agree()
        {
            var lend = await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
            two.Reply(new AddressLoan(Id('a'), lend.Address, lend.Epoch, null));
        }
    }

    /// <summary>
    /// Starts a supervised registry with one network. As in production, its actor reference survives restarts.
    /// </summary>
    private async Task StartSupervised()
    {
        await Stop();
        _published = CreateTestProbe();
        Sys.ActorOf(Props.Create<DeadLetterReplyActor>(true));
        _registry = RegistryActor.Supervised(_node, _hosts, _published).Start(Sys);
        await Ask(new RegisterHostRequest(At(One), "h1"));
        await Ask(new RegisterHostRequest(At(Two), "h2"));
        await Create(Id('a'), "web");
    }

    /// <summary>
    /// Retries transient refusals, because a request may arrive while the registry is still stopping.
    /// </summary>
    private static async Task<IClusterMessage> RetryTransient(Func<Task<IClusterMessage>> ask)
    {
        IClusterMessage reply = null!;
        await Eventually.True(
            async () =>
                (reply = await ask())
                    is not RegistryRefused
                    {
                        Reason.Code: RefusalCodes.JournalFailed
                            or RefusalCodes.OutcomeUnknown
                            or RefusalCodes.RegistryUnreachable
                    },
            "the registry has restarted"
        );
        return reply;
    }

    /// <summary>Injects a fault and asserts that the caller promptly learns that the outcome is unknown.</summary>
    private async Task AssertFailsAt(string point, Func<Task<IClusterMessage>> request)
    {
        (_crashAt, _crash) = (point, new InvalidOperationException("injected fault"));
        var refusal = Assert.IsType<RegistryRefused>(await request().WaitAsync(TimeSpan.FromSeconds(5))).Reason;
        Assert.True(
            RefusalCodes.HasStopped(refusal.Code) || point.StartsWith("host-forget", StringComparison.Ordinal),
            refusal.ToString()
        );
        Assert.Equal("", _crashAt);
    }
}
