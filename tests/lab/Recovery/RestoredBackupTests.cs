using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Restores an old backup as the manual describes, while containers that joined after the backup keep running.
/// </summary>
public sealed class RestoredBackupTests : IAsyncLifetime
{
    private const string NetworkArguments =
        "--subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0.50 -o ipvlan_mode=l3 net";
    private Underlay? _underlay;
    private LabHost? _host;

    public async Task InitializeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        _underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]));
        _host = LabHost.On(_underlay.Hosts[0], new("h1"));
        await _host.CaptureBaseline();
        await _host.Daemon.Start();
        await _host.CreateNetwork(NetworkArguments);
    }

    public async Task DisposeAsync()
    {
        if (_host is not null)
            await _host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Containers_newer_than_the_backup_are_adopted_and_keep_their_addresses()
    {
        var host = _host!;
        await host.RunContainer("net");
        var backup = host.Daemon.Data + ".backup";
        Assert.Equal(Support.Ctl.Success, (await host.Ctl.Journal($"backup {backup}")).ExitCode);
        var later = await host.RunContainer("net");
        var before = (await later.Snapshot()).AllState;
        await host.Daemon.Stop();
        foreach (var file in Directory.EnumerateFiles(host.Daemon.Data, "journal.db-*"))
            File.Delete(file);
        File.Copy(backup, host.Daemon.Journal, overwrite: true);

        await host.Daemon.Start();

        await Eventually.Holds(
            async () => Assert.Equal(("joined", later.Id), GetStateAndId(await host.Ctl.Endpoint(later.Id))),
            seconds: 30,
            host
        );
        Lines.AssertEquivalent(before, (await later.Snapshot()).AllState);
        var next = await host.RunContainer("net");
        Assert.Empty(
            (await next.Snapshot())
                .Link("eth0")
                .GlobalAddresses.Intersect((await later.Snapshot()).Link("eth0").GlobalAddresses)
        );
        await KernelConsistency.AssertEventually(host);
        await host.Ctl.RunChecked($"endpoint rm {later.Id}");
        await LabHost.Clear(host);
    }

    private static (string State, string Id) GetStateAndId(Daemon.Http.Contract.EndpointDetail endpoint) =>
        (endpoint.State, endpoint.Id);
}
