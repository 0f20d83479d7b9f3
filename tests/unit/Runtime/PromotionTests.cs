using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Recovery;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests moving an unreplicated SQLite registry among three hosts. The first is always configured as the registry host.
/// </summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class PromotionTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;
    private readonly ClusterHost _three;

    public PromotionTests()
    {
        var ports = FreePort.Take(3);
        _one = new("h1", "10.0.0.1", ports[0], ports) { Machine = "m1" };
        _two = new("h2", "10.0.0.2", ports[1], ports) { Machine = "m2" };
        _three = new("h3", "10.0.0.3", ports[2], ports);
        foreach (var host in All)
            host.KeepsOneVoter = true;
    }

    private ClusterHost[] All => [_one, _two, _three];

    public async Task InitializeAsync()
    {
        await Task.WhenAll(All.Select(h => h.Start()));
        await Eventually.True(() => All.All(h => h.View.Host.Cluster?.Members.Count == 3), "all are registered");
        Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(() => All.All(h => h.View.Networks.Count == 1), "the network is attached");
    }

    public Task DisposeAsync() => Task.WhenAll(All.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Planned_registry_move_survives_restarts_and_can_be_reversed()
    {
        List<Prefix> blocks = [await _one.Join("web", "c1")];
        var move = Promote(_two);
        await Eventually.True(() => _two.View.Host.Promotion is not null, "the move has begun");
        blocks.Add(await _two.Join("web", "c2"));
        Assert.Empty((await move).WaitingFor);
        await WaitUntilHealthy(_two, All);
        Assert.IsType<NetworkReply>(
            await _one.Ask(TestNode.BuildCreate("db", "10.2.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );

        await Task.WhenAll(All.Select(h => h.Kill()));
        await Task.WhenAll(All.Select(h => h.Start()));
        await WaitUntilHealthy(_two, All);

        var term = _two.View.Host.Cluster!.Term;
        Assert.Empty((await Promote(_one)).WaitingFor);
        await WaitUntilHealthy(_one, All);
        await WaitForTermAfter(term);
        blocks.AddRange([await _three.Join("web", "c3"), await _three.Join("db", "c4")]);
        Assert.Distinct(blocks);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Registry_works_after_its_host_starts_with_no_data_and_is_then_restored_from_backup()
    {
        var block = await _two.Join("web", "c2");
        var (backup, term, old) = (_one.Backup(), _one.View.Host.Cluster!.Term, _one.View.Host.Id!.Value);
        await _one.Stop();
        _one.LoseJournal();
        await _one.Start();
        await WaitForTermAfter(term);
        await Eventually.True(
            () => All.All(h => StoredJournal.ReadCatalogue(Path.Combine(h.Folder, "journal.db")).HasRetired(old)),
            "all have stored the old ID's retirement"
        );

        await Task.WhenAll(All.Select(h => h.Kill()));
        _one.Restore(backup);
        await Task.WhenAll(All.Select(h => h.Start()));
        await _one.ReturnAsNewHost();
        await WaitUntilHealthy(_one, All);
        await WaitForTermAfter(term + 1);
        Assert.Distinct([block, await _one.Join("web", "c1"), await _three.Join("web", "c3")]);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Former_registry_host_restored_from_backup_gives_up_the_role_even_if_the_new_one_is_down()
    {
        var backup = _one.Backup();
        var term = _one.View.Host.Cluster!.Term;
        await Promote(_two);
        await WaitForTermAfter(term);
        await _two.Stop();
        await _one.Stop();
        _one.Restore(backup);
        await _one.Start();
        await Eventually.True(() => _one.View.Host.IsReplaced, "h1 has given up the registry role");
    }

    [Fact]
    public async Task Promotion_changes_nothing_on_the_registry_host_or_while_another_host_is_missing()
    {
        await Promote(_one);
        await _three.Stop();
        await Eventually.True(() => _two.ReadModels.Cluster.Current.Members.Length == 2, "h3 has left");
        var refusal = Assert.Single(Assert.IsType<Refused>(await Request(_two)).Reasons);
        Assert.Equal(RefusalCodes.HostUnreachable, refusal.Code);
        Assert.Contains("these hosts are unreachable: h3", refusal.Text, StringComparison.Ordinal);
        Assert.All(All, h => Assert.Null(h.View.Host.Promotion));
    }

    internal static async Task<PromotedReply> Promote(ClusterHost host)
    {
        var reply = await Request(host);
        Assert.True(reply is PromotedReply, (reply as Refused)?.Reasons[0].Text);
        return (PromotedReply)reply;
    }

    /// <param name="registry">The host that must run the registry, unless voters elect one.</param>
    internal static Task WaitUntilHealthy(ClusterHost registry, ClusterHost[] hosts) =>
        Eventually.NoProblems(
            () =>
                from host in hosts
                let cluster = host.ReadModels.Cluster.Current
                let problems = string.Join(' ', NodeProblems.List(host.ReadModels))
                let expected = host.View.Host.Voters.IsEmpty
                    ? registry
                    : hosts.FirstOrDefault(h => h.ReadModels.Cluster.Current.IsRegistryHere)
                where
                    problems.Length > 0
                    || cluster.Registry != $"ipvland@127.0.0.1:{expected?.Port}"
                    || cluster.Members.Count(m => m.Status == "Up") != hosts.Length
                select $"{host.Port}: {problems} {string.Join(", ", cluster.Members)}",
            seconds: 45
        );

    /// <summary>
    /// Waits until every host has stored a registry generation number (term) above the given one. A host stores it only
    /// after the registry has accepted its registration.
    /// </summary>
    private Task WaitForTermAfter(long term) =>
        Eventually.True(
            () => All.All(h => h.View.Host.Cluster?.Term > term),
            "all have journaled a later term",
            seconds: 45
        );

    private static Task<object> Request(ClusterHost host) =>
        host.Node.Commands.Ask(new PromoteHostCommand(), TimeSpan.FromSeconds(60));
}
