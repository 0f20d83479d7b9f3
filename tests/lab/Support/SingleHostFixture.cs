using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// The example host from Docker's ipvlan documentation: eth0 has 192.168.1.250/24 and is on a trunk to a router that is
/// the gateway for every example VLAN. All tests in a class share one daemon.
/// </summary>
public sealed class SingleHostFixture : IAsyncLifetime
{
    private Underlay? _underlay;
    private Netns? _router;
    private LabHost? _host;

    public Netns Router => _router!;

    public LabHost Host => _host!;

    public async Task InitializeAsync()
    {
        // xUnit creates a class fixture even if all tests in the class are skipped.
        if (Machine.SkipReason is not null)
            return;
        _underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        _router = await _underlay.AddRouter(
            (null, "192.168.1.1/24"),
            (20, "192.168.20.1/24"),
            (30, "192.168.30.1/24"),
            (40, "192.168.40.1/24"),
            (10, "172.16.80.1/24"),
            (20, "172.16.50.1/22"),
            (30, "10.1.100.1/16"),
            (114, "192.168.114.254/24"),
            (114, "192.168.116.254/24"),
            (139, "2001:db8:abc2::22/64"),
            (140, "192.168.140.1/24"),
            (140, "192.168.142.1/24"),
            (140, "2001:db8:abc9::22/64")
        );
        _host = LabHost.On(_underlay.Hosts[0], new("h1"));
        await _host.CaptureBaseline();
        await _host.Daemon.Start();
    }

    public async Task DisposeAsync()
    {
        if (_host is not null)
            await _host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }
}

/// <summary>Tests on <see cref="SingleHostFixture"/>, each of which must leave the kernel as it found it.</summary>
public abstract class SingleHostTestBase(SingleHostFixture fixture) : IClassFixture<SingleHostFixture>, IAsyncLifetime
{
    protected LabHost Host => fixture.Host;

    protected Netns Router => fixture.Router;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(Host);
}
