using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Resends requests whose replies were lost to a new registry, after other clients' changes.</summary>
public sealed partial class RegistryActorTests
{
    private static readonly string TokenHash = new('f', 64);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Resent_access_change_does_not_undo_a_later_one(bool isRevoked)
    {
        await Apply(new ChangeAccessRequest(At(Two), "ops", !isRevoked));
        var change = await Apply(new ChangeAccessRequest(At(One), "ops", isRevoked));
        await Apply(new ChangeAccessRequest(At(Two), "ops", !isRevoked));

        await Resend<AccessChanged>(change);

        Assert.Equal(!isRevoked, (await Catalogue()).Revoked.ContainsKey("ops"));
    }

    [Fact]
    public async Task Resent_token_requests_succeed_and_do_not_restore_a_revoked_token()
    {
        var create = await Apply(new CreateJoinTokenRequest(At(One), TokenHash, 600, ""));
        var enrol = await Apply(new EnrolHostRequest(At(One), "h3", "key", TokenHash));
        var revoke = await Apply(new RevokeJoinTokenRequest(At(One), EnrolmentState.GetTokenId(TokenHash)));

        Assert.Equal(TokenHash, Assert.Single((await Resend<JoinTokenList>(create)).Tokens).Hash);
        await Resend<JoinTokenList>(enrol);
        Assert.Empty((await Resend<JoinTokenList>(revoke)).Tokens);
        Assert.Equal(RefusalCodes.TokenInvalid, await GetRefusalCode(ResendRules.WithRequestId(revoke)));
    }

    [Fact]
    public async Task Resent_network_requests_get_their_original_replies_after_later_changes()
    {
        var create = await Apply(BuildCreate(Id('a'), "web"));
        await FollowUpdates();
        var update = await Apply(BuildUpdate(1));
        await Apply(BuildUpdate(2));
        Assert.Equal(1, (await Resend<NetworkGranted>(update)).Spec.Revision);

        var remove = await Apply(new RemoveNetworkRequest(At(One), Id('a')));
        Assert.Equal(0, (await Resend<NetworkGranted>(create)).Spec.Revision);
        Assert.Equal(1, (await Resend<NetworkGranted>(update)).Spec.Revision);

        // The registry now waits for reports, and refuses new requests.
        var recover = await Apply(new RecoverNetworkRequest(At(One), Id('a'), Id('b')));
        await Restart();
        Assert.Equal(Id('b'), Assert.IsType<NetworkGranted>(await Ask(recover)).Network);
        Assert.Equal(new NetworkGone(Id('a')), await Ask(remove));
    }

    [Fact]
    public async Task Update_is_recognised_when_only_the_network_had_journaled_it()
    {
        await Create(Id('a'), "web");
        await FollowUpdates();
        var update = ResendRules.WithRequestId(BuildUpdate(1));
        Gate.Of(Sys).FailBeforeWrite = typeof(NetworkRedefined);
        Assert.Equal(RefusalCodes.OutcomeUnknown, await GetRefusalCode(update));
        await RestartAfterFailure();
        await FollowUpdates();
        await Apply(BuildUpdate(2));

        Assert.Equal(1, (await Resend<NetworkGranted>(update)).Spec.Revision);
    }

    [Fact]
    public async Task Resent_removal_is_told_to_retry_while_its_first_attempt_waits_for_a_host()
    {
        await Create(Id('a'), "web");
        var two = CreateTestProbe();
        _hosts.Known[Two] = two;
        await Claim(Two, Id('a'));
        var remove = ResendRules.WithRequestId(new RemoveNetworkRequest(At(One), Id('a')));
        var first = Ask(remove);
        await two.ExpectMsgAsync<SurrenderRequest>(WaitTimeout);

        Assert.Equal(RefusalCodes.RegistryUnreachable, await GetRefusalCode(remove));
        Assert.Equal(RefusalCodes.NetworkRemoving, await GetRefusalCode(ResendRules.WithRequestId(remove)));

        two.Reply(new BlocksSurrendered(Id('a'), Two, null));
        Assert.Equal(await first, await Ask(remove));
    }

    [Fact]
    public async Task Resent_departure_does_not_remove_a_host_that_has_rejoined()
    {
        var leave = await Apply(new LeaveClusterRequest(At(Two)));
        Assert.Equal(new HostGone(Two), await Ask(leave));
        _hosts.Known[Two] = Sys.ActorOf(Props.Create<CooperativeHost>(Two));
        await Apply(new RegisterHostRequest(At(Two), "h2"));

        await Resend<HostGone>(leave);

        Assert.Contains(Two, (await Catalogue()).Hosts.Keys);
    }

    private static UpdateNetworkRequest BuildUpdate(long revision) =>
        new(At(One), Id('a'), BuildCreate(Id('a'), "web").Spec with { Revision = revision }, IsDryRun: false);

    private async Task FollowUpdates()
    {
        await Apply(new RegisterHostRequest(At(One), "h1"));
        await Apply(new RegisterHostRequest(At(Two), "h2"));
    }

    /// <returns>The request with its ID.</returns>
    private async Task<IRegistryRequest> Apply(IRegistryRequest request)
    {
        request = ResendRules.WithRequestId(request);
        Assert.Null((await Ask(request) as RegistryRefused)?.Reason);
        return request;
    }

    /// <summary>Sends a request to a new registry, and asserts that it changes nothing.</summary>
    private async Task<T> Resend<T>(IRegistryRequest request)
    {
        await Restart();
        await Apply(new RegisterHostRequest(At(Two), "h2")); // Waits for the registrations at the start.
        var version = (await Catalogue()).Version;
        var reply = Assert.IsType<T>(await Ask(request));
        Assert.Equal(version, (await Catalogue()).Version);
        return reply;
    }

    private async Task Restart()
    {
        await Stop();
        Start();
    }
}
