using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Crash;

/// <summary>
/// Kills the daemon at each crash point of create, join, leave and rm. After the restart, the journal and kernel must
/// agree whether or not the command was committed, a retry must reach the same result, and cleanup must leak nothing.
/// </summary>
public class KillTests(KillTests.Wires wires) : IClassFixture<KillTests.Wires>, IAsyncLifetime
{
    private const string CreateWords =
        "network create --subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0.50 -o ipvlan_mode=l3 net";

    private readonly LabHost _host = LabHost.On(wires.Host, new("h1"));

    public static TheoryData<string> Create => CrashPoints.Create;

    public static TheoryData<string> Join => CrashPoints.Join;

    public static TheoryData<string> Leave => CrashPoints.Leave;

    public static TheoryData<string> Remove => CrashPoints.Remove;

    /// <summary>
    /// Adds foreign links and routes that resemble ours, to verify that the daemon leaves them alone.
    /// </summary>
    public async Task InitializeAsync()
    {
        if (Machine.Missing is not null)
            return;
        await _host.Space.Ip(
            "link add others type dummy",
            "link set others alias ipvlan:not-yours",
            "link set others up",
            "route add 192.168.77.0/24 via 10.0.0.7 proto static metric 4213",
            "route add 2001:db8:77::/64 via fd00::7 proto static metric 4213"
        );
        await _host.Remember();
    }

    public async Task DisposeAsync()
    {
        await _host.DisposeAsync();
        if (Machine.Missing is null)
        {
            await _host.Space.Ip(
                "link del others",
                "route del 192.168.77.0/24 proto static",
                "route del 2001:db8:77::/64 proto static"
            );
        }
    }

    [LabTheory]
    [MemberData(nameof(Create))]
    public async Task Node_recovers_from_a_crash_during_network_creation(string point)
    {
        await _host.Daemon.Start(point);
        await DiesOf(CreateWords);

        await ComesBack();
        // The host receives the registry's state shortly after its APIs open, so "already exists" is also valid.
        var again = await _host.Ctl.Type(CreateWords);
        Assert.True(
            again.Code == 0 || again.ToString().Contains("already exists", StringComparison.Ordinal),
            again.ToString()
        );
        await Eventually.Holds(async () => Assert.Single(await _host.Ctl.Networks()), 20, _host);
        await Agreement.MustHold(_host);
        await LeavesNothingBehind();
    }

    [LabTheory]
    [MemberData(nameof(Join))]
    public async Task Node_recovers_from_a_crash_during_a_join(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.Must(CreateWords);
        var container = await _host.NewContainer();
        var join = LabHost.JoinLine(container, "net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await DiesOf(join);

        await ComesBack();
        // A retry with the same name and namespace either completes the join or has no effect.
        await Repeat(join, unless: false);
        await container.Addresses("192.168.110.10/24", "2001:db8:abc6::10/64");
        await LeavesNothingBehind();
    }

    [LabTheory]
    [MemberData(nameof(Leave))]
    public async Task Node_recovers_from_a_crash_during_a_leave(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.Must(CreateWords);
        var container = await _host.Run("net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await DiesOf($"endpoint rm {container.Name}");

        await ComesBack();
        await Repeat($"endpoint rm {container.Name}", unless: !(await _host.Ctl.Endpoints()).Any());
        await container.CannotPing("192.168.110.10");
        var next = await _host.Run("net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await next.Addresses("192.168.110.10/24", "2001:db8:abc6::10/64");
        await LeavesNothingBehind();
    }

    [LabTheory]
    [MemberData(nameof(Remove))]
    public async Task Node_recovers_from_a_crash_during_network_removal(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.Must(CreateWords);
        var container = await _host.Run("net"); // Makes the host claim blocks that it must later release.
        await _host.Ctl.Must($"endpoint rm {container.Name}");
        await DiesOf("network rm net");

        await ComesBack();
        // The host learns of the removal shortly after its APIs open, so "network-unknown" is also valid.
        var again = await _host.Ctl.Type("network rm net");
        Assert.True(
            again.Code == 0 || again.ToString().Contains("network-unknown", StringComparison.Ordinal),
            again.ToString()
        );
        await Eventually.Holds(async () => Assert.Empty(await _host.Ctl.Networks()), 20, _host);
        await Agreement.MustHold(_host);
        await _host.Ctl.Must(CreateWords); // the name and the subnets are free again
        await LeavesNothingBehind();
    }

    [LabFact]
    public async Task Killing_an_idle_node_does_not_affect_its_containers()
    {
        await _host.Daemon.Start();
        await _host.Ctl.Must(CreateWords);
        var one = await _host.Run("net");
        var two = await _host.Run("net");
        await Agreement.MustHold(_host);
        var before = await _host.Space.Look();

        await _host.Daemon.Kill();
        Lines.Same(before.Everything, (await _host.Space.Look()).Everything);
        await one.Pings("192.168.110.3", "2001:db8:abc6::3");
        await ComesBack();

        Lines.Same(before.Everything, (await _host.Space.Look()).Everything);
        await two.Pings("192.168.110.2", "2001:db8:abc6::2");
        await LeavesNothingBehind();
    }

    private async Task DiesOf(string command)
    {
        var said = await _host.Ctl.Type(command);
        var code = await _host.Daemon.Ended(seconds: 5);
        Assert.Equal(137, code);
        Assert.NotEqual(Support.Ctl.Refused, said.Code);
    }

    private async Task ComesBack()
    {
        await _host.Daemon.Start();
        await Agreement.MustHold(_host);
    }

    private async Task Repeat(string command, bool unless)
    {
        if (!unless)
            await _host.Ctl.Must(command);
        await Agreement.MustHold(_host);
    }

    private async Task LeavesNothingBehind()
    {
        foreach (var endpoint in await _host.Ctl.Endpoints())
            await _host.Ctl.Must($"endpoint rm {endpoint.Id}");
        foreach (var network in await _host.Ctl.Networks())
            await _host.Ctl.Must($"network rm {network.Name}");
        await _host.BecomesAsBefore();
        foreach (var container in _host.Containers)
            Assert.Equal(["lo"], (await container.Look()).Links.Select(l => l.Name));
        Assert.Empty(JournalCheck.Run(_host.Daemon.Journal).Checks.SelectMany(c => c.Problems));
    }

    /// <summary>The host namespace shared by all tests. Each test has its own daemon and data directory.</summary>
    public sealed class Wires : IAsyncLifetime
    {
        private Underlay? _underlay;

        public Netns Host => _underlay?.Hosts[0]!;

        public async Task InitializeAsync()
        {
            if (Machine.Missing is null)
                _underlay = await Underlay.Make(("host", ["10.0.0.1/24", "fd00::1/64"]));
        }

        public async Task DisposeAsync()
        {
            if (_underlay is not null)
                await _underlay.DisposeAsync();
        }
    }
}
