using IpvlanActors.Domain.Addressing;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests hosts that get a new ID, because they were retired or cloned.</summary>
[Trait("run", "ci")]
public sealed class NewIdentityTests : IAsyncLifetime
{
    private readonly OffsetClock _clock = new();
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;
    private readonly ClusterHost _three;

    public NewIdentityTests()
    {
        var ports = FreePort.Take(3);
        _one = new("h1", "10.0.0.1", ports[0], ports[0]) { Clock = _clock };
        _two = new("h2", "10.0.0.2", ports[1], ports[0]);
        _three = new("h3", "10.0.0.3", ports[2], ports[0]);
    }

    public Task InitializeAsync() => _one.StartOn("m1");

    public async Task DisposeAsync()
    {
        foreach (var host in new[] { _three, _two, _one })
            await host.DisposeAsync();
    }

    [Fact]
    public async Task Forgotten_host_returns_as_a_new_host_with_the_containers_whose_addresses_are_free()
    {
        await _two.StartOn("m2");
        await CreateNetwork(_one, _two);
        await _two.Join("web", "taken", "10.1.0.2");
        await _two.Join("web", "free", "10.1.9.2");
        var old = _two.View.Host.Id!.Value;
        await StopSecondHost();
        Assert.IsType<HostReply>(await _one.Ask(new ForgetHostCommand("h2")));
        _clock.WallOffset = TimeSpan.FromMinutes(2); // past the cooldown
        await _one.Join("web", "new", "10.1.0.2");

        await _two.Start();
        await _two.ReturnAsNewHost();

        await Eventually.True(
            () =>
                _two.View.Endpoints.Values.Any(e => e is { Name: "free", IsJoined: true })
                && _two.ReadModels.Kernel.Current.Orphans.All.IsEmpty
                && _one.ReadModels.Conflicts.IsEmpty,
            "one container is adopted, and the other is disconnected",
            seconds: 60
        );
        Assert.Contains("10.1.9.2/", _two.Kernel.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("10.1.0.2/", _two.Kernel.ToString(), StringComparison.Ordinal);
        Assert.Contains("10.1.0.2/", _one.Kernel.ToString(), StringComparison.Ordinal);
        Assert.True(_one.ReadModels.Catalogue.Current.HasRetired(old));
    }

    [Fact]
    public async Task Machine_that_registers_with_a_replacement_token_retires_the_previous_host()
    {
        await _two.StartOn("m2");
        await CreateNetwork(_one, _two);
        await _two.Join("web", "c1");
        var old = _two.View.Host.Id!.Value;
        await StopSecondHost();
        var stamp = _one.Node.Context.Now();
        await _one.Ask(new EnrolmentCommand(new CreateJoinTokenRequest(stamp, "hash", 600, "h2")));
        Assert.IsType<JoinTokenList>(
            await _one.Ask(new EnrolmentCommand(new EnrolHostRequest(stamp, "h2", "k", "hash")))
        );

        await using var replacement = new ClusterHost("h2", "10.0.0.3", _three.Port, _one.Port);
        await replacement.StartOn("m3");

        await Eventually.True(
            () =>
                _one.ReadModels.Catalogue.Current is var catalogue
                && catalogue.HasRetired(old)
                && catalogue.Networks.Values.Single().Blocks.IsEmpty,
            "the previous host is retired, and its block is freed"
        );
        await _two.Start();
        await Eventually.True(() => _two.Node.Context.Ended.Task.IsCompleted, "the old machine learns of it");
        Assert.Empty(_two.ReadModels.Cluster.Current.Members);
    }

    [Fact]
    public async Task Registry_host_has_journaled_a_new_host_when_it_accepts_it()
    {
        await _two.StartOn("m2");

        Assert.True(
            await _two.ReadModels.WaitUntil(
                () => _two.ReadModels.Accepted.Current.Version > 0,
                TimeSpan.FromSeconds(60)
            )
        );

        var remembered = _one.View.Host.Cluster!.Members.Where(m => m.Host == _two.View.Host.Id);
        Assert.Equal($"127.0.0.1:{_two.Port}", Assert.Single(remembered).Address);
    }

    [Fact]
    public async Task Original_that_returns_after_its_copy_was_accepted_gives_up_the_ID()
    {
        await _two.StartOn("m2");
        await CreateNetwork(_one, _two);
        var block = await _two.Join("web", "c1");
        await StopSecondHost();
        CopyData(_two, _three);

        // So far, this looks like a host that has changed its address.
        await _three.StartOn("m2");
        await Eventually.True(
            () =>
                _three.ReadModels.Fence is null
                && _three.View.Host.Cluster!.Members.Any(m => m.Address == $"127.0.0.1:{_three.Port}"),
            "the copy is accepted at its address",
            seconds: 60
        );
        await _two.Start();

        await Eventually.True(() => _two.Node.Context.Ended.Task.IsCompleted, "the original gives up", seconds: 60);
        Assert.False(_three.Node.Context.Ended.Task.IsCompleted);
        Assert.Equal(block, await _three.Join("web", "c2"));
    }

    [Fact]
    public async Task Clone_of_a_member_joins_as_a_new_host_while_the_original_is_stopped()
    {
        await _two.StartOn("m2");
        await CreateNetwork(_one, _two);
        var block = await _two.Join("web", "c1");
        await _two.Stop();
        CopyData(_two, _three);

        await _three.StartOn("m3");

        Assert.NotEqual(_two.View.Host.Id, _three.View.Host.Id);
        await Eventually.True(
            () => _one.ReadModels.Catalogue.Current.Hosts.ContainsKey(_three.View.Host.Id!.Value),
            "the clone has merged into the cluster, and registered",
            seconds: 60
        );
        await Eventually.True(() => _three.View.Networks.Count == 1, "the clone has the cluster's network");
        Assert.NotEqual(block, await _three.Join("web", "c2"));
        Assert.Equal(_two.View.Host.Id, _one.ReadModels.Catalogue.Current.Networks.Values.Single().Blocks[block].Host);
    }

    [Fact]
    public async Task Clones_of_a_standalone_template_keep_its_networks_and_join_as_different_hosts()
    {
        await using var template = new ClusterHost("template", "10.0.0.9", FreePort.Next());
        await template.StartOn("m0");
        var network = await CreateNetwork(template, template);
        await template.Join("web", "c0");
        await template.Stop();
        CopyData(template, _two);
        CopyData(template, _three);
        _two.Seeds = [];

        await _two.StartOn("m2");
        await _three.StartOn("m3");

        Assert.Distinct(new[] { template, _two, _three }.Select(h => h.View.Host.Id));
        await _two.Join("web", "c2", "10.1.9.2");
        await Eventually.True(() => _one.View.Networks.ContainsKey(network), "h3 has brought the network");
        Assert.NotEqual(await _one.Join("web", "c1"), await _three.Join("web", "c3"));
        Assert.Empty(JournalCheck.Run(Path.Combine(_two.Folder, "journal.db")).Checks.SelectMany(c => c.Problems));
    }

    private async Task StopSecondHost()
    {
        await _two.Stop();
        await Eventually.True(
            () => _one.ReadModels.Cluster.Current.Members.All(m => m.IsSelf || !m.Reachable),
            "h2 is unreachable"
        );
    }

    private static void CopyData(ClusterHost from, ClusterHost to)
    {
        foreach (var file in Directory.EnumerateFiles(from.Folder))
            File.Copy(file, Path.Combine(to.Folder, Path.GetFileName(file)));
    }

    private static async Task<NetworkId> CreateNetwork(ClusterHost creator, ClusterHost user)
    {
        var create = TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var network = Assert.IsType<NetworkReply>(await creator.Ask(create)).Network;
        await Eventually.True(() => user.View.Networks.ContainsKey(network), "the network is attached");
        return network;
    }
}
