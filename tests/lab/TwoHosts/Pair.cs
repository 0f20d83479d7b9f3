using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>A two-host cluster on one network segment. The first host runs the registry.</summary>
public class Pair : IAsyncLifetime
{
    private readonly List<LabHost> _hosts = [];
    private Underlay? _underlay;

    public LabHost H1 => _hosts[0];

    public LabHost H2 => _hosts[1];

    /// <summary>Additional configuration lines for both hosts.</summary>
    protected virtual string More => "";

    /// <summary>
    /// Waits until each host sees the other as a registered member. A member has a name only after registering.
    /// </summary>
    public Task Met(double seconds = 20) => Eventually.Holds(SeeEachOther, seconds, H1, H2);

    /// <summary>Disconnects or reconnects the cable of host 1 or 2.</summary>
    public Task Plug(int host, bool inOrOut) => _underlay!.Plug(host - 1, inOrOut);

    /// <summary>Adds a router to the hosts' segment. It is not a cluster member.</summary>
    public Task<Netns> AddRouter(params string[] addresses) =>
        _underlay!.AddRouter([.. addresses.Select(a => ((int?)null, a))]);

    /// <summary>Sets the MTU of the switch port of host 1 or 2.</summary>
    public Task Carry(int host, int mtu) => _underlay!.Carry(host - 1, mtu);

    public async Task InitializeAsync()
    {
        if (Machine.Missing is not null)
            return;
        _underlay = await Underlay.Make(("h1", ["10.0.0.1/24", "fd00::1/64"]), ("h2", ["10.0.0.2/24", "fd00::2/64"]));
        for (var i = 1; i <= 2; i++)
        {
            var host = LabHost.On(
                _underlay.Hosts[i - 1],
                DaemonConfig.InCluster($"h{i}", $"10.0.0.{i}", "10.0.0.1", "10.0.0.2") with
                {
                    More = More,
                }
            );
            _hosts.Add(host);
            await host.Remember();
            await host.Daemon.Start();
        }

        await Met();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    private async Task SeeEachOther()
    {
        foreach (var host in _hosts)
        {
            var members = (await host.Ctl.Cluster()).Members.Where(m => m is { Status: "Up", Reachable: true });
            Assert.Equal(["h1", "h2"], members.Select(m => m.Host).Order(StringComparer.Ordinal));
        }
    }
}
