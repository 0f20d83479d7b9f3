using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>A two-host cluster on one network segment. The first host runs the registry.</summary>
public class TwoHostFixture : IAsyncLifetime
{
    private readonly List<LabHost> _hosts = [];
    private Underlay? _underlay;

    public LabHost H1 => _hosts[0];

    public LabHost H2 => _hosts[1];

    /// <summary>Additional configuration lines for both hosts.</summary>
    protected virtual string ExtraConfig => "";

    /// <summary>
    /// Waits until each host sees the other as a registered member. A member has a name only after registering.
    /// </summary>
    public Task WaitForCluster(double seconds = 20) => Eventually.Holds(AssertClusterFormed, seconds, H1, H2);

    /// <summary>Disconnects or reconnects the cable of host 1 or 2.</summary>
    public Task SetConnected(int host, bool connected) => _underlay!.SetConnected(host - 1, connected);

    /// <summary>Adds a router to the hosts' segment. It is not a cluster member.</summary>
    public Task<Netns> AddRouter(params string[] addresses) =>
        _underlay!.AddRouter([.. addresses.Select(a => ((int?)null, a))]);

    /// <summary>Sets the MTU of the switch port of host 1 or 2.</summary>
    public Task SetPortMtu(int host, int mtu) => _underlay!.SetPortMtu(host - 1, mtu);

    public async Task InitializeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        _underlay = await Underlay.Create(("h1", ["10.0.0.1/24", "fd00::1/64"]), ("h2", ["10.0.0.2/24", "fd00::2/64"]));
        for (var i = 1; i <= 2; i++)
        {
            var host = LabHost.On(
                _underlay.Hosts[i - 1],
                DaemonConfig.InCluster($"h{i}", $"10.0.0.{i}", "10.0.0.1", "10.0.0.2") with
                {
                    ExtraSettings = ExtraConfig,
                }
            );
            _hosts.Add(host);
            await host.CaptureBaseline();
            await host.Daemon.Start();
        }

        await WaitForCluster();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    private async Task AssertClusterFormed()
    {
        foreach (var host in _hosts)
        {
            var members = (await host.Ctl.Cluster()).Members.Where(m => m is { Status: "Up", Reachable: true });
            Assert.Equal(["h1", "h2"], members.Select(m => m.Host).Order(StringComparer.Ordinal));
        }
    }
}
