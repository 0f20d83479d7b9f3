using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>Runs unconfigured daemons on one switch. Uses macvlan links if the kernel has no ipvlan.</summary>
public abstract class EnrolmentTestBase : IAsyncLifetime
{
    private Underlay? _underlay;

    protected IReadOnlyList<LabHost> Hosts { get; private set; } = [];

    protected LabHost H1 => Hosts[0];
    protected LabHost H2 => Hosts[1];
    protected LabHost H3 => Hosts[2];

    protected Netns Switch => _underlay!.Switch;

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public virtual async Task DisposeAsync()
    {
        foreach (var host in Hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    protected async Task Start(int count, string settings = "", string address = "10.0.0.N/24")
    {
        _underlay = await Underlay.Create([
            .. Enumerable
                .Range(1, count)
                .Select(n => ($"h{n}", new[] { address.Replace("N", $"{n}", StringComparison.Ordinal) })),
        ]);
        Hosts =
        [
            .. _underlay.Hosts.Select((space, n) => LabHost.On(space, new($"h{n + 1}") { ExtraSettings = settings })),
        ];
        foreach (var host in Hosts)
        {
            host.Daemon.InjectedBugs = Machine.SkipReason is null ? null : "macvlan";
            (host.Daemon.BootId, host.Daemon.MachineId) = (Guid.NewGuid(), Guid.NewGuid());
            await host.Daemon.Start();
        }
    }

    protected async Task StartCluster(int count, string settings = "", string address = "10.0.0.N/24")
    {
        await Start(count, settings, address);
        var join = await GetJoinCommand(H1, "init");
        foreach (var host in Hosts.Skip(1))
        {
            // A lab kernel with many daemons can exceed the fixed timeout of the command, which is safe to retry.
            var result = await host.Ctl.Run(join);
            if (result.Err.Contains("[outcome-unknown]", StringComparison.Ordinal))
                await host.Ctl.RunChecked(join);
            else
                Assert.True(result.ExitCode == Support.Ctl.Success, $"{result}\n{host.Daemon.LogTail()}");
        }
    }

    /// <summary>Runs a cluster command and returns the arguments of the join command that it prints.</summary>
    protected static async Task<string> GetJoinCommand(LabHost host, string command = "token create") =>
        (await host.Ctl.RunChecked($"cluster {command}")).Split("\nipvlanctl ")[1];

    protected static Task CreateNetwork(LabHost host, string name, int number = 9) =>
        host.CreateNetwork($"--subnet 10.{number}.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 {name}");

    protected static string GetPath(LabHost host, string file) => Path.Combine(host.Daemon.Data, "cluster", file);

    protected static async Task Restart(LabHost host, Action? whileStopped = null)
    {
        await host.Daemon.Kill();
        whileStopped?.Invoke();
        await host.Daemon.Start();
    }

    protected static async Task AssertRefused(LabHost host, string command, string cause)
    {
        var result = await host.Ctl.Run(command);
        Assert.True(
            result.ExitCode == Support.Ctl.Refused && result.Err.Contains(cause, StringComparison.Ordinal),
            $"{result}\n{host.Daemon.LogTail()}"
        );
    }

    protected static async Task AssertStandalone(LabHost host)
    {
        Assert.Equal(
            "standalone 127.0.0.1:4053",
            (await host.Ctl.RunChecked("cluster ca status --format {{.mode}},{{.address}}")).Replace(',', ' ')
        );
        Assert.False(File.Exists(GetPath(host, "ca.key")));
        await WaitForCluster(host);
    }

    /// <summary>Waits until exactly these hosts form a cluster and all are ready.</summary>
    protected static Task WaitForCluster(params LabHost[] hosts) =>
        Eventually.Holds(
            async () =>
            {
                foreach (var host in hosts)
                {
                    var members = (await host.Ctl.Cluster()).Members;
                    Assert.Equal(
                        hosts.Select(h => $"{h.Daemon.Config.Host} Up True"),
                        members.Select(m => $"{m.Host} {m.Status} {m.Reachable}")
                    );
                    Assert.DoesNotContain((await host.Ctl.Status()).Conditions, c =>
                        c.Severity == "error" && c.Code != "kernel"
                    );
                }
            },
            60,
            hosts
        );

    protected async Task WaitForVoters()
    {
        await WaitForCluster([.. Hosts]);
        foreach (var host in Hosts)
        {
            await Eventually.Holds(
                async () =>
                {
                    Assert.Equal("1", await host.Ctl.RunChecked("cluster status --format {{.failureTolerance}}"));
                    Assert.True(File.Exists(GetPath(host, "ca.key")));
                },
                40,
                [.. Hosts]
            );
        }
    }

    protected static Task WaitForCondition(LabHost host, string code) =>
        Eventually.Holds(
            async () => Assert.Contains((await host.Ctl.Status()).Conditions, c => c.Code == code),
            40,
            host
        );

    protected static Task WaitForProblem(LabHost host, string text) =>
        Eventually.Holds(
            async () =>
                Assert.Contains((await host.Ctl.Status()).Problems, p => p.Contains(text, StringComparison.Ordinal)),
            40,
            host
        );

    protected static Task WaitForRoute(LabHost host, string nextHop) =>
        Eventually.Holds(
            async () =>
                Assert.Contains(
                    $"via {nextHop} ",
                    (await host.Namespace.Run("ip", "route")).Out,
                    StringComparison.Ordinal
                ),
            40,
            host
        );
}
