using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests forcibly removing hosts, reclaiming their address blocks and lending addresses between hosts.
/// </summary>
public sealed partial class RegistryActorTests
{
    [Fact]
    public async Task Forcibly_removed_host_loses_its_blocks_and_can_make_no_further_request()
    {
        await Create(Id('a'), "web");
        Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        _hosts.Known[Two] = CreateTestProbe();
        Assert.Equal(RefusalCodes.HostAlive, await GetRefusalCode(new ForgetHostRequest(At(One), Two)));
        Assert.Equal(
            RefusalCodes.HostUnknown,
            await GetRefusalCode(new ForgetHostRequest(At(One), HostId.Parse(new string('9', 32))))
        );
        _hosts.Known.Clear();

        Assert.Equal(new HostGone(Two), await Ask(new ForgetHostRequest(At(One), Two)));
        Assert.Equal((Two, null), _hosts.Downed[^1]);
        var catalogue = await Catalogue();
        Assert.DoesNotContain(Two, catalogue.Hosts.Keys);
        Assert.Empty(catalogue.Networks[Id('a')].Blocks);
        Assert.Equal(2, catalogue.Networks[Id('a')].LastEpoch);
        Assert.Equal(RefusalCodes.Fenced, await GetRefusalCode(new ClaimBlockRequest(At(Two), Id('a'), Subnet, null)));
        Assert.Equal(new HostGone(Two), await Ask(new ForgetHostRequest(At(One), Two)));

        var other = Assert.IsType<BlockGranted>(await Claim(One, Id('a')));
        Assert.NotEqual(Prefix.Parse("10.1.0.0/28"), other.Block); // a reclaimed block is not reused right away
        Assert.Equal(RefusalCodes.Fenced, await GetRefusalCode(new RegisterHostRequest(At(Two), "h2")));
        Assert.Equal(RefusalCodes.Fenced, await GetRefusalCode(new CreateJoinTokenRequest(At(Two), "hash", 60, "")));
    }

    [Fact]
    public async Task Block_assignment_reply_names_the_host_that_owned_the_block_before()
    {
        await Create(Id('a'), "web");
        var first = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        Assert.Null(first.PreviousOwner);
        Assert.IsType<BlocksReleased>(
            await Ask(new ReleaseBlocksRequest(At(Two), Id('a'), [new(first.Block, first.Epoch)]))
        );
        var wanted = new ClaimBlockRequest(At(One), Id('a'), Subnet, first.Block.First.Offset(2));
        Assert.Equal(Two, Assert.IsType<BlockGranted>(await Ask(wanted)).PreviousOwner);
        Assert.Equal(Two, Assert.IsType<BlockGranted>(await Ask(wanted)).PreviousOwner); // retry after a lost reply
    }

    [Fact]
    public async Task Interrupted_host_removal_resumes_after_a_registry_restart()
    {
        await Create(Id('a'), "web");
        await Claim(Two, Id('a'));
        _crashAt = "host-forget.journaled";
        Watch(_registry);
        _registry.Tell(new ForgetHostRequest(At(One), Two), ActorRefs.Nobody);
        await ExpectTerminatedAsync(_registry, WaitTimeout);
        _crashAt = "";
        _registry = Sys.ActorOf(Props.Create<RegistryActor>(_node, _hosts, CreateTestProbe().Ref));
        await AwaitAssertAsync(async () => Assert.Empty((await Catalogue()).Networks[Id('a')].Blocks), WaitTimeout);
    }

    /// <summary>
    /// Containers keep running when their machine gets a new host ID, so their address blocks must never become free.
    /// </summary>
    [Fact]
    public async Task New_host_identity_on_the_same_machine_inherits_the_blocks()
    {
        await Create(Id('a'), "web");
        await Ask(new RegisterHostRequest(At(Two), "h2") { Machine = "m2" });
        var originalGrant = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        var (clone, renamed, successor) = (
            HostId.Parse(new string('7', 32)),
            HostId.Parse(new string('8', 32)),
            HostId.Parse(new string('9', 32))
        );
        await Ask(new RegisterHostRequest(At(renamed), "h3") { Machine = "m2" });
        Assert.Equal(new(Two, originalGrant.Epoch), (await Catalogue()).Networks[Id('a')].Blocks[originalGrant.Block]);
        _hosts.Known[Two] = CreateTestProbe();
        await Ask(new RegisterHostRequest(At(clone), "h2") { Machine = "m2" });
        Assert.Equal(new(Two, originalGrant.Epoch), (await Catalogue()).Networks[Id('a')].Blocks[originalGrant.Block]);
        _hosts.Known.Remove(Two);
        _hosts.Known[clone] = CreateTestProbe();
        _hosts.Known[successor] = Sys.ActorOf(Props.Create<CooperativeHost>(successor));

        Assert.IsType<HostKnown>(await Ask(new RegisterHostRequest(At(successor), "h2") { Machine = "m2" }));

        var catalogue = await Catalogue();
        Assert.Equal(new(successor, originalGrant.Epoch + 1), Assert.Single(catalogue.Networks[Id('a')].Blocks).Value);
        Assert.DoesNotContain(Two, catalogue.Hosts.Keys);
        Assert.Contains(clone, catalogue.Hosts.Keys);
        var again = Assert.IsType<BlockGranted>(
            await Ask(new ClaimBlockRequest(At(successor), Id('a'), Subnet, originalGrant.Block.First.Offset(2)))
        );
        Assert.Equal((originalGrant.Block, originalGrant.Epoch + 2), (again.Block, again.Epoch));
    }

    [Fact]
    public async Task Blocks_of_a_removed_host_without_a_machine_id_pass_to_the_host_of_the_same_name()
    {
        await Create(Id('a'), "web");
        var originalGrant = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        var successor = HostId.Parse(new string('9', 32));
        await Ask(new RegisterHostRequest(At(successor), "h2") { Machine = "m2" });
        _hosts.Known[successor] = Sys.ActorOf(Props.Create<CooperativeHost>(successor));

        Assert.Equal(new HostGone(Two), await Ask(new ForgetHostRequest(At(One), Two)));

        Assert.Equal(
            new(successor, originalGrant.Epoch + 1),
            Assert.Single((await Catalogue()).Networks[Id('a')].Blocks).Value
        );
    }

    [Fact]
    public async Task Interrupted_block_transfer_to_a_reinstalled_host_resumes_when_it_registers_again()
    {
        await Create(Id('a'), "web");
        await Ask(new RegisterHostRequest(At(Two), "h2") { Machine = "m2" });
        await Claim(Two, Id('a'));
        _crashAt = "merge.network-written";
        Watch(_registry);
        var successor = new RegisterHostRequest(At(HostId.Parse(new string('9', 32))), "h2") { Machine = "m2" };
        _hosts.Known[successor.Stamp.Host] = Sys.ActorOf(Props.Create<CooperativeHost>(successor.Stamp.Host));
        _registry.Tell(successor, ActorRefs.NoSender);
        await ExpectTerminatedAsync(_registry, WaitTimeout);
        _crashAt = "";
        _registry = Sys.ActorOf(Props.Create<RegistryActor>(_node, _hosts, CreateTestProbe().Ref));

        Assert.IsType<HostKnown>(await Ask(successor));

        var catalogue = await Catalogue();
        Assert.Equal(successor.Stamp.Host, Assert.Single(catalogue.Networks[Id('a')].Blocks).Value.Host);
        Assert.DoesNotContain(Two, catalogue.Hosts.Keys);
    }

    [Fact]
    public async Task Block_release_with_an_outdated_assignment_number_frees_nothing()
    {
        await Create(Id('a'), "web");
        var first = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        var again = Assert.IsType<BlockGranted>(await Claim(Two, Id('a')));
        Assert.Equal((first.Block, first.Epoch + 1), (again.Block, again.Epoch));
        Assert.IsType<BlocksReleased>(
            await Ask(new ReleaseBlocksRequest(At(Two), Id('a'), [new(first.Block, first.Epoch)]))
        );
        Assert.Single((await Catalogue()).Networks[Id('a')].Blocks);
        Assert.IsType<BlocksReleased>(
            await Ask(new ReleaseBlocksRequest(At(Two), Id('a'), [new(again.Block, again.Epoch)]))
        );
        Assert.Empty((await Catalogue()).Networks[Id('a')].Blocks);
    }

    [Fact]
    public async Task Host_can_borrow_an_address_only_if_the_owning_host_agrees()
    {
        await Create(Id('a'), "web");
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        await Claim(Two, Id('a'));
        var wanted = Ask(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.9")));
        var lend = await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
        Assert.Equal(
            new BlockOwner(One, lend.Epoch, IsOffered: true),
            (await Catalogue()).Networks[Id('a')].FindOwner(Prefix.Parse("10.1.0.9/32"))
        );
        two.Reply(new AddressLoan(Id('a'), lend.Address, lend.Epoch, null));
        Assert.Equal(new BlockGranted(Id('a'), Prefix.Parse("10.1.0.9/32"), lend.Epoch), await wanted);

        var refused = Ask(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.10")));
        lend = await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
        two.Reply(new AddressLoan(Id('a'), lend.Address, lend.Epoch, new(RefusalCodes.AddressInUse, "it is in use")));
        Assert.Equal(RefusalCodes.AddressInUse, Assert.IsType<RegistryRefused>(await refused).Reason.Code);
        _hosts.Known.Clear();
        Assert.Equal(
            RefusalCodes.HostUnreachable,
            await GetRefusalCode(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.11")))
        );
        Assert.Equal(2, (await Catalogue()).Networks[Id('a')].Blocks.Count);
    }

    [Fact]
    public async Task Unanswered_request_to_lend_an_address_is_cancelled_after_a_registry_restart()
    {
        await Create(Id('a'), "web");
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        await Claim(Two, Id('a'));
        _ = Ask(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.9")));
        await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
        await Stop();
        Start();
        await AwaitAssertAsync(async () => Assert.Single((await Catalogue()).Networks[Id('a')].Blocks), WaitTimeout);
    }

    [Theory]
    [InlineData("loan.agreed", 1)]
    [InlineData("loan.lent", 2)]
    public async Task Lending_an_address_to_another_host_is_atomic_across_a_crash(string point, int owned)
    {
        await Create(Id('a'), "web");
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        await Claim(Two, Id('a'));
        var network = await Sys.ActorSelection(_registry.Path / Id('a').Value).ResolveOne(WaitTimeout);
        Watch(network);
        _crashAt = point;
        var first = Ask(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.9")));
        var lend = await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
        two.Reply(new AddressLoan(Id('a'), lend.Address, lend.Epoch, null));
        await ExpectTerminatedAsync(network, WaitTimeout);
        _crashAt = "";
        Assert.Equal(RefusalCodes.OutcomeUnknown, Assert.IsType<RegistryRefused>(await first).Reason.Code);

        await Stop();
        Start();
        await AwaitAssertAsync(
            async () => Assert.Equal(owned, (await Catalogue()).Networks[Id('a')].Blocks.Count),
            WaitTimeout
        );
        var again = Ask(new ClaimBlockRequest(At(One), Id('a'), Subnet, Ip.Parse("10.1.0.9")));
        if (owned == 1)
        {
            lend = await two.ExpectMsgAsync<LendRequest>(WaitTimeout);
            two.Reply(new AddressLoan(Id('a'), lend.Address, lend.Epoch, null));
        }

        Assert.Equal(3, Assert.IsType<BlockGranted>(await again).Epoch);
    }

    [Fact]
    public async Task Unregistered_host_cannot_request_address_blocks_or_create_networks()
    {
        await Create(Id('a'), "web");
        var stranger = HostId.Parse(new string('9', 32));
        Assert.Equal(
            RefusalCodes.NotReady,
            await GetRefusalCode(new ClaimBlockRequest(At(stranger), Id('a'), Subnet, null))
        );
        Assert.Equal(
            RefusalCodes.NotReady,
            await GetRefusalCode(BuildCreate(Id('b'), "web2", "10.2.0.0/24") with { Stamp = At(stranger) })
        );
    }
}
