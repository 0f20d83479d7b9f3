using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Tests registry failover in the cluster-sql profile, with real daemons and one PostgreSQL server. Does not need
/// ipvlan.
/// </summary>
public sealed class RegistryMoveTests : IAsyncLifetime
{
    private readonly PostgresServer _postgres = new();
    private readonly List<LabHost> _hosts = [];
    private Underlay? _underlay;

    public async Task InitializeAsync()
    {
        if (PostgresKernelFactAttribute.SkipReason is not null)
            return;
        await _postgres.Initialize();
        string[] databases = [await _postgres.Create("ipvland"), await _postgres.Create("another")];
        string[] seeds = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
        _underlay = await Underlay.Create([
            .. Enumerable.Range(1, 4).Select(n => ($"h{n}", new[] { $"10.0.0.{n}/24" })),
        ]);
        foreach (var n in Enumerable.Range(1, 4))
        {
            var config = DaemonConfig.InCluster($"h{n}", $"10.0.0.{n}", seeds).WithRegistry();
            var journal = $$"""registry { journal = "postgresql", connection-string = "{{databases[n / 4]}}" }""";
            _hosts.Add(LabHost.On(_underlay.Hosts[n - 1], config with { ExtraSettings = journal }));
        }

        foreach (var host in _hosts.Take(3))
            await host.Daemon.Start();
        await Eventually.Holds(() => AssertMembersUp(_hosts[1], 3), seconds: 40, [.. _hosts.Take(3)]);
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
        await _postgres.DisposeAsync();
    }

    [PostgresKernelFact]
    public async Task Registry_fails_over_and_a_host_with_a_different_database_is_rejected()
    {
        Assert.Equal("10.0.0.1", (await _hosts[1].Ctl.Cluster()).Registry.Split('@')[^1].Split(':')[0]);
        await Eventually.Holds(() => EnsureNetwork(_hosts[1], 1), seconds: 40, [.. _hosts.Take(3)]);

        var stopwatch = Stopwatch.StartNew();
        await _hosts[0].Daemon.Kill();
        await Eventually.Holds(() => EnsureNetwork(_hosts[1], 2), seconds: 120, [.. _hosts.Take(3)]);
        SaveResult(
            string.Create(
                CultureInfo.InvariantCulture,
                $"registry available {stopwatch.Elapsed.TotalSeconds:0.0} s after its process was killed with SIGKILL"
            )
        );

        await Eventually.Holds(
            async () => Assert.Equal(["n1", "n2"], (await _hosts[2].Ctl.Networks()).Select(n => n.Name).Order()),
            seconds: 20,
            _hosts[2]
        );
        await _hosts[0].Daemon.Start();
        await Eventually.Holds(() => EnsureNetwork(_hosts[0], 3), seconds: 40, [.. _hosts.Take(3)]);

        var mismatched = _hosts[3];
        await mismatched.Daemon.Start();
        await Eventually.Holds(
            async () =>
                Assert.Contains((await mismatched.Ctl.Status()).Problems, p =>
                    p.Contains("ipvland.registry.connection-string", StringComparison.Ordinal)
                ),
            seconds: 40,
            mismatched
        );
        Assert.Equal(Support.Ctl.Refused, (await mismatched.Ctl.Run(CreateCommand(4))).ExitCode);
        await Eventually.Holds(() => AssertMembersUp(_hosts[1], 3), seconds: 40, [.. _hosts]);
        Assert.Empty(await mismatched.Ctl.Networks());
        // The rejected host must not be registered either.
        Assert.DoesNotContain((await _hosts[1].Ctl.Cluster()).Members, m => m.Host == "h4");
    }

    /// <summary>Can be retried, because an attempt that fails during a failover may still take effect.</summary>
    private static async Task EnsureNetwork(LabHost host, int n)
    {
        var result = await host.Ctl.Run(CreateCommand(n));
        if (!result.Err.Contains("[network-exists]", StringComparison.Ordinal))
            result.EnsureSuccess();
    }

    private static string CreateCommand(int n) =>
        $"network create --subnet=10.{80 + n}.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 n{n}";

    private static async Task AssertMembersUp(LabHost host, int members) =>
        Assert.Equal(members, (await host.Ctl.Cluster()).Members.Count(m => m is { Status: "Up", Reachable: true }));

    private static void SaveResult(string text)
    {
        if (Machine.ResultsDirectory is { } folder)
            File.WriteAllText(Path.Combine(folder, "registry failover.txt"), text + "\n");
    }
}

/// <summary>A test that is skipped unless it runs as root and PostgreSQL is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresKernelFactAttribute : FactAttribute
{
    public PostgresKernelFactAttribute() => Skip = SkipReason;

    public static string? SkipReason => Requires.GetSkipReason(Needs.Root) ?? PostgresServer.SkipReason;
}
