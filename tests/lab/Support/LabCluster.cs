using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// Hosts with real daemons, which form a cluster as the README describes unless the options say otherwise. Use it as
/// the fixture of a <see cref="ClusterTestBase{T}"/>, or derive a test class from it for a new cluster in each test.
/// </summary>
public partial class LabCluster(ClusterOptions options) : IAsyncLifetime
{
    private readonly List<LabHost> _machines = [];
    private string _connection = "";

    public ClusterOptions Options
    {
        get => options;
        protected set => options = value;
    }

    /// <summary>The directory of <see cref="CreateCertificates"/>, which is deleted with the cluster.</summary>
    public string Certificates { get; } = Path.Combine(Path.GetTempPath(), $"ipvland-certs-{Guid.NewGuid():N}");

    /// <summary>The hosts and then the spare machines.</summary>
    public IReadOnlyList<LabHost> Machines => _machines;

    public LabHost[] Hosts => [.. _machines.Take(options.Hosts)];

    public LabHost H1 => _machines[0];

    public LabHost H2 => _machines[1];

    public LabHost H3 => _machines[2];

    /// <summary>The registry's database, if the formation is <see cref="Formation.PostgreSql"/>.</summary>
    public PostgresServer? Database { get; private set; }

    public static async Task<LabCluster> Start(ClusterOptions options)
    {
        var cluster = new LabCluster(options);
        try
        {
            await cluster.InitializeAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public virtual async Task InitializeAsync()
    {
        if (options.SkipReason is not null)
            return;
        await Assemble();
        await Form();
    }

    /// <summary>Starts the assembled hosts, forms their cluster and waits until it has settled.</summary>
    public async Task Form()
    {
        await Task.WhenAll(Hosts.Select(StartPrograms));
        if (options.Formation == Formation.None)
            return;
        if (options.Formation == Formation.Enrolled)
        {
            var isDefault = GetUplink(H1)[0] == $"{H1.Address}/24";
            await Enrol(await H1.GetJoinCommand(isDefault ? "init" : $"init --advertise {H1.Address}"), Hosts[1..]);
        }

        await WaitUntilSettled();
    }

    /// <summary>Wires and configures the machines, but starts no daemon.</summary>
    public async Task Assemble()
    {
        await Wire();
        await Prepare();
        if (options.Formation is Formation.Files or Formation.PostgreSql)
            await CreateCertificates([.. _machines.Select(m => m.Name)]);
        if (options.Formation == Formation.PostgreSql)
            _connection = await StartDatabase();
        foreach (var host in _machines)
        {
            if (_machines.IndexOf(host) < options.Docker?.Hosts)
            {
                host.Docker = new(host.Namespace) { HasFirewall = options.Docker.HasFirewall };
                await host.Docker.Prepare();
            }

            host.Daemon.Config = GetConfig(host, options.Formation);
            await host.CaptureBaseline();
        }
    }

    /// <summary>
    /// Runs <c>ipvland certs</c> with the CA in <see cref="Certificates"/>, which it creates if necessary.
    /// </summary>
    public Task CreateCertificates(params string[] arguments) =>
        H1.Daemon.RunProgram(["certs", "--out", Certificates, .. arguments]);

    /// <summary>
    /// Starts <see cref="Database"/> on another machine in the first rack, and returns a connection string.
    /// </summary>
    public async Task<string> StartDatabase()
    {
        var address = $"{GetSubnets(0).V4}.99";
        Database = new((await AddRouter($"{address}/24")).Path, address);
        await Database.Initialize();
        return await Database.Create("ipvland");
    }

    /// <summary>Returns a host's configuration for its current address. The seeds are the first three hosts.</summary>
    public DaemonConfig GetConfig(LabHost host, Formation formation)
    {
        var config = formation is Formation.Files or Formation.PostgreSql
            ? DaemonConfig.InCluster(host.Name, host.Address, Certificates, [.. Hosts.Take(3).Select(h => h.Address)])
            : new(host.Name);
        config = config with { ExtraSettings = options.Settings };
        if (formation == Formation.PostgreSql)
        {
            var registry = $$"""registry { journal = "postgresql", connection-string = "{{_connection}}" }""";
            config = config.WithRegistry() with { ExtraSettings = $"{options.Settings}\n{registry}" };
        }

        return host.Docker is null
            ? config
            : config with
            {
                Docker = $"""
                    enabled = on
                    socket = "/run/docker/plugins/{GetDriver(host)}.sock"
                    api = "{host.Docker.Socket}"
                    auto-create = {(options.Docker!.AutoCreates(_machines.IndexOf(host)) ? "on" : "off")}
                    """,
            };
    }

    /// <summary>Returns a host's Docker driver. The names differ because the hosts share a plugin directory.</summary>
    public string GetDriver(LabHost host) => host == H1 ? "ipvland" : $"ipvland{_machines.IndexOf(host) + 1}";

    public async Task StartPrograms(LabHost host)
    {
        await host.Daemon.Start();
        await (host.Docker?.Start(options.Docker!.Arguments) ?? Task.CompletedTask);
    }

    /// <summary>Runs the join command that <see cref="LabHost.GetJoinCommand"/> returned on each host.</summary>
    public static async Task Enrol(string join, params LabHost[] hosts)
    {
        foreach (var host in hosts)
        {
            // A lab kernel with many daemons can exceed the fixed timeout of the command, which is safe to retry.
            var result = await host.Ctl.Run(join);
            if (result.Err.Contains("[outcome-unknown]", StringComparison.Ordinal))
                await host.Ctl.RunChecked(join);
            else if (result.ExitCode != Ctl.Success)
                throw new LabException($"{result}\n{host.Daemon.LogTail()}");
        }
    }

    /// <summary>
    /// Waits until exactly these hosts, by default all, form a settled cluster: each lists the others as up and
    /// registered, knows the same registry and reports no error, and three or more have three voters with the CA key.
    /// </summary>
    public Task WaitUntilSettled(params LabHost[] hosts)
    {
        var members = hosts.Length > 0 ? hosts : Hosts;
        return Eventually.Holds(() => AssertSettled(members), 60, members);
    }

    /// <summary>Checks the conditions of <see cref="WaitUntilSettled"/> once.</summary>
    public async Task AssertSettled(IReadOnlyCollection<LabHost> hosts)
    {
        var expected = hosts.Select(h => $"{h.Name} Up").Order(StringComparer.Ordinal).ToList();
        var registries = new HashSet<string>();
        foreach (var host in hosts)
        {
            var cluster = await host.Ctl.Cluster();
            var members = cluster.Members.Select(m => $"{m.Host} {(m.Reachable ? m.Status : "unreachable")}").ToList();
            Require(
                expected.SequenceEqual(members.Order(StringComparer.Ordinal)),
                $"lists {string.Join(", ", members)}"
            );
            Require(cluster.Registry.Length > 0, "knows no registry");
            registries.Add(cluster.Registry);
            Require(registries.Count == 1, $"disagrees about the registry: {string.Join(" and ", registries)}");
            var error = (await host.Ctl.Status()).Conditions.FirstOrDefault(c =>
                c is { Severity: "error", Code: not "kernel" }
            );
            Require(error is null, $"reports {error?.Code}: {error?.Text}");
            if (hosts.Count < 3 || !CanHaveVoters)
                continue;
            Require(cluster.FailureTolerance == 1, $"tolerates no failure of [{string.Join(' ', cluster.Voters)}]");
            Require(
                options.Formation != Formation.Enrolled
                    || !cluster.Voters.Contains(host.Name)
                    || File.Exists(Path.Combine(host.Daemon.Data, "cluster", "ca.key")),
                "is a voter without the CA key"
            );

            void Require(bool condition, string failure) => Assert.True(condition, $"{host.Name} {failure}");
        }
    }

    /// <summary>
    /// Creates a network on h1, and waits until it is ready on all hosts. The name is the last argument.
    /// </summary>
    public async Task CreateNetwork(string arguments)
    {
        await H1.CreateNetwork(arguments);
        foreach (var host in Hosts)
            await host.WaitForNetwork(arguments.Split(' ')[^1]);
    }

    /// <summary>
    /// Creates a network as <see cref="CreateNetwork"/> does, and returns a new container on each host.
    /// </summary>
    public async Task<Container[]> RunContainers(string arguments)
    {
        await CreateNetwork(arguments);
        var containers = new List<Container>();
        foreach (var host in Hosts)
            containers.Add(await host.RunContainer(arguments.Split(' ')[^1]));
        return [.. containers];
    }

    /// <summary>
    /// Plugs in the pulled cables, starts the stopped daemons and waits until the cluster has settled.
    /// </summary>
    public async Task Recover()
    {
        foreach (var host in _disconnected.ToArray())
            await SetConnected(host, connected: true);
        await Task.WhenAll(Hosts.Where(h => !h.Daemon.Running).Select(h => h.Daemon.Start()));
        await WaitUntilSettled();
    }

    /// <summary>
    /// Recovers, removes all containers and networks, and asserts that the kernels are as at the start.
    /// </summary>
    public async Task Clear()
    {
        await Recover();
        await LabHost.Clear(Hosts);
    }

    /// <summary>Whether three hosts replicate the registry.</summary>
    public bool CanHaveVoters =>
        options.Formation != Formation.PostgreSql && !options.Settings.Contains("voters = 1", StringComparison.Ordinal);

    public virtual async Task DisposeAsync()
    {
        foreach (var host in _machines)
            await host.DisposeAsync();
        foreach (var setup in _setups.Values)
            await setup.DisposeAsync();
        if (Database is not null)
            await Database.DisposeAsync();
        foreach (var segment in _segments)
            await segment.DisposeAsync();
        if (Directory.Exists(Certificates))
            Directory.Delete(Certificates, recursive: true);
    }

    /// <summary>Runs after wiring and before configuration, so it may change <see cref="LabHost.Address"/>.</summary>
    protected virtual Task Prepare() => Task.CompletedTask;
}

/// <summary>The smallest cluster, which has no voters.</summary>
public sealed class TwoHostCluster() : LabCluster(new(2));

/// <summary>The README's cluster.</summary>
public sealed class ThreeHostCluster() : LabCluster(new(3));

/// <summary>The README's cluster, with h3 in another rack.</summary>
public sealed class TwoRackCluster() : LabCluster(new(3) { HasTwoRacks = true });

/// <summary>Like <see cref="TwoRackCluster"/>, but the hosts and their tunnels use IPv6.</summary>
public sealed class Ipv6RackCluster() : LabCluster(new(3) { HasTwoRacks = true, IsOverIpv6 = true });
