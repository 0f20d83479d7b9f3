using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Crash;

/// <summary>
/// Kills the daemon at each crash point of create, join, leave and rm. After the restart, the journal and kernel must
/// agree whether or not the command was committed, a retry must reach the same result, and cleanup must leak nothing.
/// </summary>
public class KillTests(KillTests.UnderlayFixture fixture) : IClassFixture<KillTests.UnderlayFixture>, IAsyncLifetime
{
    private const string CreateCommand =
        "network create --subnet=192.168.110.0/24 --subnet=2001:db8:abc6::/64 -o parent=eth0.50 -o ipvlan_mode=l3 net";

    private readonly LabHost _host = LabHost.On(fixture.Host, new("h1"));

    public static TheoryData<string> Create => CrashPoints.Create;

    public static TheoryData<string> Join => CrashPoints.Join;

    public static TheoryData<string> Leave => CrashPoints.Leave;

    public static TheoryData<string> Remove => CrashPoints.Remove;

    /// <summary>
    /// Adds foreign links and routes that resemble ours, to verify that the daemon leaves them alone.
    /// </summary>
    public async Task InitializeAsync()
    {
        if (Machine.SkipReason is not null)
            return;
        await _host.Namespace.Ip(
            "link add others type dummy",
            "link set others alias ipvlan:not-yours",
            "link set others up",
            "route add 192.168.77.0/24 via 10.0.0.7 proto static metric 4213",
            "route add 2001:db8:77::/64 via fd00::7 proto static metric 4213"
        );
        await _host.CaptureBaseline();
    }

    public async Task DisposeAsync()
    {
        await _host.DisposeAsync();
        if (Machine.SkipReason is null)
        {
            await _host.Namespace.Ip(
                "link del others",
                "route del 192.168.77.0/24 proto static",
                "route del 2001:db8:77::/64 proto static"
            );
        }
    }

    // The ci tier kills the daemon at only a few points. The nightly tier covers every crash point.
    [LabFact]
    public Task Node_recovers_from_a_crash_after_creating_a_parent_link() =>
        Node_recovers_from_a_crash_during_network_creation("network-create.linked");

    [LabFact]
    public Task Node_recovers_from_a_crash_after_journaling_a_container_attachment() =>
        Node_recovers_from_a_crash_while_attaching_a_container("endpoint-join.journaled");

    [LabFact]
    public Task Node_recovers_from_a_crash_after_deleting_a_container_link() =>
        Node_recovers_from_a_crash_while_detaching_a_container("endpoint-leave.unplugged");

    [LabFact]
    public Task Node_recovers_from_a_crash_after_the_registry_removes_a_network() =>
        Node_recovers_from_a_crash_during_network_removal("network-rm.removed");

    [LabTheory]
    [MemberData(nameof(Create))]
    [Trait("run", "full")]
    public async Task Node_recovers_from_a_crash_during_network_creation(string point)
    {
        await _host.Daemon.Start(point);
        await RunUntilCrash(CreateCommand);

        await RestartAndVerify();
        // The host receives the registry's state shortly after its APIs open, so "already exists" is also valid.
        var retry = await _host.Ctl.Run(CreateCommand);
        Assert.True(
            retry.ExitCode == 0 || retry.ToString().Contains("already exists", StringComparison.Ordinal),
            retry.ToString()
        );
        await Eventually.Holds(async () => Assert.Single(await _host.Ctl.Networks()), 20, _host);
        await KernelConsistency.AssertEventually(_host);
        await AssertCleanTeardown();
    }

    [LabTheory]
    [MemberData(nameof(Join))]
    [Trait("run", "full")]
    public async Task Node_recovers_from_a_crash_while_attaching_a_container(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.RunChecked(CreateCommand);
        var container = await _host.NewContainer();
        var join = LabHost.JoinCommand(container, "net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await RunUntilCrash(join);

        await RestartAndVerify();
        // A retry with the same name and namespace either completes the join or has no effect.
        await Repeat(join, unless: false);
        await container.AssertAddresses("192.168.110.10/24", "2001:db8:abc6::10/64");
        await AssertCleanTeardown();
    }

    [LabTheory]
    [MemberData(nameof(Leave))]
    [Trait("run", "full")]
    public async Task Node_recovers_from_a_crash_while_detaching_a_container(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.RunChecked(CreateCommand);
        var container = await _host.RunContainer("net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await RunUntilCrash($"endpoint rm {container.Name}");

        await RestartAndVerify();
        await Repeat($"endpoint rm {container.Name}", unless: (await _host.Ctl.Endpoints()).Count == 0);
        await container.AssertCannotPing("192.168.110.10");
        var next = await _host.RunContainer("net --ip=192.168.110.10 --ip6=2001:db8:abc6::10");
        await next.AssertAddresses("192.168.110.10/24", "2001:db8:abc6::10/64");
        await AssertCleanTeardown();
    }

    [LabTheory]
    [MemberData(nameof(Remove))]
    [Trait("run", "full")]
    public async Task Node_recovers_from_a_crash_during_network_removal(string point)
    {
        await _host.Daemon.Start(point);
        await _host.Ctl.RunChecked(CreateCommand);
        var container = await _host.RunContainer("net"); // Makes the host claim blocks that it must later release.
        await _host.Ctl.RunChecked($"endpoint rm {container.Name}");
        await RunUntilCrash("network rm net");

        await RestartAndVerify();
        // The crashed removal may have been committed, so the retry may fail with "network-unknown".
        var retry = await _host.Ctl.Run("network rm net");
        Assert.True(
            retry.ExitCode == 0 || retry.ToString().Contains("network-unknown", StringComparison.Ordinal),
            retry.ToString()
        );
        await Eventually.Holds(async () => Assert.Empty(await _host.Ctl.Networks()), 20, _host);
        await KernelConsistency.AssertEventually(_host);
        await _host.Ctl.RunChecked(CreateCommand); // the name and the subnets are free again
        await AssertCleanTeardown();
    }

    [LabFact]
    public async Task Killing_an_idle_node_does_not_affect_its_containers()
    {
        await _host.Daemon.Start();
        await _host.Ctl.RunChecked(CreateCommand);
        var one = await _host.RunContainer("net");
        var two = await _host.RunContainer("net");
        await KernelConsistency.AssertEventually(_host);
        var before = await _host.Namespace.Snapshot();

        await _host.Daemon.Kill();
        Lines.AssertEquivalent(before.AllState, (await _host.Namespace.Snapshot()).AllState);
        await one.AssertCanPing("192.168.110.3", "2001:db8:abc6::3");
        await RestartAndVerify();

        Lines.AssertEquivalent(before.AllState, (await _host.Namespace.Snapshot()).AllState);
        await two.AssertCanPing("192.168.110.2", "2001:db8:abc6::2");
        await AssertCleanTeardown();
    }

    private async Task RunUntilCrash(string command)
    {
        var result = await _host.Ctl.Run(command);
        var code = await _host.Daemon.WaitForExit(seconds: 5);
        Assert.Equal(137, code);
        Assert.NotEqual(Support.Ctl.Refused, result.ExitCode);
    }

    private async Task RestartAndVerify()
    {
        await _host.Daemon.Start();
        await KernelConsistency.AssertEventually(_host);
    }

    private async Task Repeat(string command, bool unless)
    {
        if (!unless)
            await _host.Ctl.RunChecked(command);
        await KernelConsistency.AssertEventually(_host);
    }

    private async Task AssertCleanTeardown()
    {
        foreach (var endpoint in await _host.Ctl.Endpoints())
            await _host.Ctl.RunChecked($"endpoint rm {endpoint.Id}");
        foreach (var network in await _host.Ctl.Networks())
            await _host.Ctl.RunChecked($"network rm {network.Name}");
        await _host.WaitForBaseline();
        foreach (var container in _host.Containers)
            Assert.Equal(["lo"], (await container.Snapshot()).Links.Select(l => l.Name));
        Assert.Empty(JournalCheck.Run(_host.Daemon.Journal).Checks.SelectMany(c => c.Problems));
    }

    /// <summary>The host namespace shared by all tests. Each test has its own daemon and data directory.</summary>
    public sealed class UnderlayFixture : IAsyncLifetime
    {
        private Underlay? _underlay;

        public Netns Host => _underlay?.Hosts[0]!;

        public async Task InitializeAsync()
        {
            if (Machine.SkipReason is null)
                _underlay = await Underlay.Create(("host", ["10.0.0.1/24", "fd00::1/64"]));
        }

        public async Task DisposeAsync()
        {
            if (_underlay is not null)
                await _underlay.DisposeAsync();
        }
    }
}
