using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Tests power loss, restored journals and cloned journals in a two-host cluster with the registry on the first host. A
/// third machine runs the clone.
/// </summary>
public sealed class IdentityTests : IAsyncLifetime
{
    private const string NetworkArguments = "--subnet=10.77.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 wide";
    private const string Fenced = "fenced";
    private readonly List<LabHost> _hosts = [];
    private Underlay? _underlay;

    private LabHost H1 => _hosts[0];

    private LabHost H2 => _hosts[1];

    private LabHost H3 => _hosts[2];

    public async Task InitializeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        _underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]), ("h2", ["10.0.0.2/24"]), ("h3", ["10.0.0.3/24"]));
        foreach (var n in new[] { 1, 2, 3 })
        {
            _hosts.Add(
                LabHost.On(
                    _underlay.Hosts[n - 1],
                    DaemonConfig.InCluster($"h{n}", $"10.0.0.{n}", "10.0.0.1", "10.0.0.2")
                )
            );
        }

        await H1.Daemon.Start();
        await H2.Daemon.Start();
        await H1.CreateNetwork(NetworkArguments);
        await Eventually.Holds(() => H2.Ctl.ReadyNetwork("wide"), seconds: 20, H1, H2);
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    [LabFact]
    public async Task Host_restarted_without_the_registry_keeps_its_endpoints_and_can_allocate()
    {
        var before = await H2.RunContainer("wide");
        await H1.Daemon.Kill();
        await H2.Daemon.Kill();

        await H2.Daemon.Start();

        Assert.NotEqual(Fenced, (await H2.Ctl.Status()).State);
        Assert.Equal("joined", (await H2.Ctl.Endpoint(before.Name)).State);
        var next = await H2.RunContainer("wide");
        Assert.Empty((await Addresses(before)).Intersect(await Addresses(next)));
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Host_restored_from_a_backup_rejects_new_containers_until_the_registry_is_back()
    {
        await H2.RunContainer("wide");
        await H2.Daemon.Stop();
        await Shell.Run("cp", ["-a", H2.Daemon.Data, H2.Daemon.Data + ".copy"]);
        await H2.Daemon.Start();
        var lost = await H2.RunContainer("wide");
        await H1.Daemon.Kill();
        await H2.Daemon.Stop();
        Directory.Move(H2.Daemon.Data, H2.Daemon.Data + ".newer");
        await Shell.Run("cp", ["-a", H2.Daemon.Data + ".copy", H2.Daemon.Data]);
        await H2.Daemon.Start();

        await AssertFenced(H2, "copied, moved or restored");
        await H2.DeleteNamespace(lost);
        await H1.Daemon.Start();

        await Eventually.Holds(async () => Assert.NotEqual(Fenced, (await H2.Ctl.Status()).State), seconds: 30, H1, H2);
        await H2.RunContainer("wide");
        Assert.Contains("HostConfirmed", (await H2.Ctl.Journal("show host")).Out, StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Host_with_a_cloned_disk_rejects_new_containers_and_the_original_keeps_working()
    {
        await H2.RunContainer("wide");
        // Suspend the daemon to get a consistent copy of its data directory.
        await H2.Daemon.WhileSuspended(() => Shell.Run("cp", ["-a", H2.Daemon.Data, H3.Daemon.Data]));
        await H3.Daemon.Start();

        await Eventually.Holds(
            async () =>
                Assert.Equal(
                    "10.0.0.3:4053",
                    AddressOf(Assert.Single((await H1.Ctl.Cluster()).Members, m => m.CopyOf.Length > 0).Address)
                ),
            seconds: 30,
            H1,
            H2,
            H3
        );
        await AssertFenced(H3, "copy");
        Assert.NotEqual(Fenced, (await H2.Ctl.Status()).State);
        await H2.RunContainer("wide");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Restored_registry_recovers_newer_networks_and_blocks_from_its_hosts()
    {
        var backup = H1.Daemon.Data + ".backup";
        Assert.Equal(Support.Ctl.Success, (await H1.Ctl.Journal($"backup {backup}")).ExitCode);
        await H1.CreateNetwork("--subnet=10.78.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 later");
        await Eventually.Holds(() => H2.Ctl.ReadyNetwork("later"), seconds: 20, H1, H2);
        var onH2 = await H2.RunContainer("later");
        var block = (await H2.Ctl.Network("later")).Blocks.Single();
        await H1.Daemon.Stop();
        foreach (var file in Directory.EnumerateFiles(H1.Daemon.Data, "journal.db-*"))
            File.Delete(file);
        File.Copy(backup, Path.Combine(H1.Daemon.Data, "journal.db"), overwrite: true);
        await H1.Daemon.Start();

        await Eventually.Holds(
            async () =>
            {
                Assert.Contains((await H1.Ctl.Network("later")).Blocks, b =>
                    b.Block == block.Block && b.HostId == block.HostId && b.Epoch == block.Epoch
                );
                Assert.NotEqual(Fenced, (await H1.Ctl.Status()).State);
            },
            seconds: 40,
            H1,
            H2
        );
        var onH1 = await H1.RunContainer("later");
        Assert.Empty((await Addresses(onH1)).Intersect(await Addresses(onH2)));
        Assert.Contains("RegistryTrusted", (await H1.Ctl.Journal("show registry")).Out, StringComparison.Ordinal);
        Assert.Equal(Support.Ctl.Success, (await H1.Ctl.Journal("verify")).ExitCode);
    }

    private static async Task AssertFenced(LabHost host, string reason)
    {
        var container = await host.NewContainer();
        await Eventually.Holds(
            async () =>
            {
                var result = await host.Ctl.Run($"endpoint join wide --netns {container.Namespace.Path} --name new");
                Assert.Equal(Support.Ctl.Refused, result.ExitCode);
                Assert.Contains(Fenced, result.Err, StringComparison.Ordinal);
                Assert.Contains(reason, result.Err, StringComparison.Ordinal);
            },
            seconds: 20,
            host
        );
        var status = await host.Ctl.Status();
        Assert.Equal(Fenced, status.State);
        Assert.Contains(status.Problems, p => p.Contains(reason, StringComparison.Ordinal));
    }

    private static string AddressOf(string member) => member.Split('@')[^1];

    private static async Task<string[]> Addresses(Container container) =>
        [.. (await container.Snapshot()).Link("eth0").GlobalAddresses];
}
