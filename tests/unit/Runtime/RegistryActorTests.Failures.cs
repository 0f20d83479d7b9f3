using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Verifies that a journal failure restarts the registry and that unpersisted changes are never visible.
/// </summary>
public sealed partial class RegistryActorTests
{
    [Fact]
    public async Task A_network_that_cannot_be_recovered_stops_the_registry()
    {
        await Create(Id('a'), "web");
        await Stop();
        Gate.Of(Sys).BeforeReplay = id =>
            id == PersistenceIds.Network(Id('a'))
                ? Task.FromException(new IOException("I/O error"))
                : Task.CompletedTask;
        Start();
        await ExpectRegistryStopped();
        Gate.Of(Sys).BeforeReplay = static _ => Task.CompletedTask;
        Start();
        Assert.Contains(Id('a'), (await Catalogue()).Networks.Keys);
    }

    [Fact]
    public async Task Network_actor_exception_stops_the_registry_without_losing_state()
    {
        await Create(Id('a'), "web");
        (_crashAt, _crash) = ("block-claim.journaled", new InvalidOperationException("injected fault"));
        _ = Claim(Two, Id('a'));
        await ExpectRegistryStopped();
        _crashAt = "";
        Start();
        Assert.Single((await Catalogue()).Networks[Id('a')].Blocks);
    }

    [Fact]
    public async Task A_network_that_could_not_be_written_is_refused_and_its_name_is_free_again()
    {
        Gate.Of(Sys).FailBeforeWrite = typeof(NetworkCreated);
        Assert.Equal(RefusalCodes.OutcomeUnknown, await GetRefusalCode(BuildCreate(Id('a'), "web")));
        await RestartAfterFailure();
        Assert.Equal(Id('b'), (await Create(Id('b'), "web")).Network);
    }

    [Fact]
    public async Task Forced_host_removal_interrupted_by_a_journal_failure_frees_the_blocks_after_a_restart()
    {
        await Create(Id('a'), "web");
        await Claim(Two, Id('a'));
        Gate.Of(Sys).FailBeforeWrite = typeof(BlockFenced);
        Assert.Equal(RefusalCodes.OutcomeUnknown, await GetRefusalCode(new ForgetHostRequest(At(One), Two)));
        await RestartAfterFailure();
        await AwaitAssertAsync(async () => Assert.Empty((await Catalogue()).Networks[Id('a')].Blocks), WaitTimeout);
    }

    [Fact]
    public async Task Host_keeps_its_blocks_when_its_forced_removal_cannot_be_journaled()
    {
        await Create(Id('a'), "web");
        await Claim(Two, Id('a'));
        Gate.Of(Sys).FailBeforeWrite = typeof(HostForgotten);
        Assert.Equal(RefusalCodes.OutcomeUnknown, await GetRefusalCode(new ForgetHostRequest(At(One), Two)));
        await RestartAfterFailure();
        Assert.Single((await Catalogue()).Networks[Id('a')].Blocks);
    }

    [Fact]
    public async Task Recovering_registry_waits_for_host_state_again_after_failing_to_persist_it()
    {
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        AssertRefused("Waiting for h1.", await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 20)));
        await two.ExpectMsgAsync<HostReportRequest>(WaitTimeout);
        Gate.Of(Sys).FailBeforeWrite = typeof(ClaimRecovered);
        _hosts.Known[One] = Sys.ActorOf(Props.Create<CooperativeHost>(One));
        AssertRefused("Waiting for h1, h2", await Ask(new RegisterHostRequest(At(One), "h1", 1)));

        var blocks = PrefixMap<BlockOwner>.Empty.Add(Prefix.Parse("10.1.0.0/28"), new(Two, 4));
        var seen = CreateLargeCatalogue(version: 20);
        two.Reply(
            SplitReport(
                    Two,
                    seen with
                    {
                        Networks = seen.Networks.SetItem(
                            Id('a'),
                            new(BuildCreate(Id('a'), "web").Spec, DateTimeOffset.UnixEpoch, blocks, 4)
                        ),
                    }
                )
                .Single()
        );
        await ExpectRegistryStopped();
        _hosts.Known.Remove(One);
        Gate.Of(Sys).FailBeforeWrite = null;
        Start();
        AssertRefused("Waiting for h1.", await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 20)));
    }

    private async Task RestartAfterFailure()
    {
        await ExpectRegistryStopped();
        Gate.Of(Sys).FailBeforeWrite = null;
        Start();
    }

    private async Task ExpectRegistryStopped()
    {
        Watch(_registry);
        await ExpectTerminatedAsync(_registry, WaitTimeout);
    }
}
