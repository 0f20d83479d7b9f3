using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Journal;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests recovery of networks that still exist but lost their name reservation. Earlier versions caused this after a
/// registry failure.
/// </summary>
public sealed class UnnamedNetworkTests : IAsyncLifetime
{
    private static readonly NetworkId Newer = NetworkId.Parse(new string('b', 32));
    private readonly TestHost _host = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Startup_restores_missing_name_reservations_of_existing_networks()
    {
        var node = await _host.Start();
        var web = await node.Create("web", "10.1.0.0/24", ("parent", "eth0"));
        var idle = await node.Create("idle", "10.2.0.0/24", ("parent", "eth0"));
        var gone = await node.Create("gone", "10.3.0.0/24", ("parent", "eth0"));
        await node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("gone"));
        var kept = await node.Join("web", _host.Container("c1"));
        await Free(web, idle);
        Assert.Equal(2, Problems().Count(p => p.Contains("has no name reservation", StringComparison.Ordinal)));

        node = await _host.Start();

        await node.WaitUntilConsistent();
        var catalogue = await node.Catalogue();
        Assert.Equal([.. new[] { web, idle }.Order()], catalogue.Networks.Keys.Order());
        Assert.DoesNotContain(gone, catalogue.Networks.Keys);
        Assert.True(node.View.Endpoints[kept.Endpoint].IsJoined);
        Assert.Equal(
            RefusalCodes.NetworkExists,
            (await node.AssertRefused(TestNode.BuildCreate("web", "10.9.0.0/24"))).Code
        );
        await node.Join("idle", _host.Container("c2"));
        await _host.Stop();
        Assert.Empty(Problems());
    }

    [Fact]
    public async Task Network_whose_subnet_was_taken_by_a_newer_network_is_in_conflict_until_that_is_removed()
    {
        var node = await _host.Start();
        var web = await node.Create("web", "10.1.0.0/24", ("parent", "eth0"));
        await node.Join("web", _host.Container("c1"));
        await Free(web);
        var at = new Stamp(DateTimeOffset.UnixEpoch, node.Context.Host);
        var spec = NetworkSpecReader.Read(new() { Name = "newer", Subnets = ["10.1.0.0/25"] }).Spec!;
        JournalFile.Append(
            _host.Journal,
            (PersistenceIds.Registry, new NetworkNameReserved(at, Newer, spec)),
            (PersistenceIds.Network(Newer), new NetworkCreated(at, Newer, spec))
        );

        node = await _host.Start();
        await Eventually.True(() => node.Context.ReadModels.Conflicts.Any(c => c.Network == web), "web has a conflict");

        Assert.Contains(NodeProblems.List(node.Context.ReadModels), p =>
            p.Contains($"ipvlanctl network rm {web}", StringComparison.Ordinal)
        );
        Assert.Equal(
            RefusalCodes.SubnetTaken,
            (await node.AssertRefused(TestNode.BuildCreate("third", "10.1.0.128/25"))).Code
        );
        Assert.Equal(Newer, Assert.Single((await node.Catalogue()).Networks).Key);

        await Eventually.True(
            () => node.Context.ReadModels.Catalogue.Current.Networks.ContainsKey(Newer),
            "the host's catalogue has the newer network"
        );
        await node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand(Newer.Value));
        await Eventually.True(async () => (await node.Catalogue()).Networks.ContainsKey(web), "web is restored");
        await Eventually.True(() => node.Context.ReadModels.Conflicts.IsEmpty, "the conflict is resolved");
        await _host.Stop();
        Assert.Empty(Problems());
    }

    private async Task Free(params NetworkId[] networks)
    {
        await _host.Stop();
        foreach (var network in networks)
        {
            JournalFile.Append(
                _host.Journal,
                (PersistenceIds.Registry, new NetworkNameFreed(SampleJournal.At, network, 0))
            );
        }
    }

    private IEnumerable<string> Problems() => JournalCheck.Run(_host.Journal).Checks.SelectMany(c => c.Problems);
}
