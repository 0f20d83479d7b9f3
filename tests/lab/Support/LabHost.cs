using IpvlanActors.Tests.Lab.Docker;
using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

/// <summary>
/// A lab host with its namespace, daemon and CLI. Tracks the networks and containers a test creates, for cleanup.
/// </summary>
public sealed partial class LabHost(Netns space, DaemonConfig config) : IAsyncDisposable
{
    private readonly List<string> _networks = [];
    private readonly List<Container> _containers = [];
    private int _nameCounter;

    public string Name { get; } = config.Host;

    /// <summary>The address that other hosts connect to, in a <see cref="LabCluster"/>.</summary>
    public string Address { get; set; } = "";

    public Netns Namespace => space;

    /// <summary>The host's dockerd, if its <see cref="LabCluster"/> has the option.</summary>
    public Dockerd? Docker { get; set; }

    public DaemonProcess Daemon { get; } = new(space, config);

    public Ctl Ctl => field ??= new(Daemon);

    public IReadOnlyList<Container> Containers => _containers;

    /// <summary>
    /// The baseline kernel state, captured by <see cref="CaptureBaseline"/>, usually before the daemon starts.
    /// </summary>
    public NetnsSnapshot Baseline { get; private set; } = new([], []);

    public static LabHost On(Netns space, DaemonConfig config) => new(space, config);

    /// <summary>
    /// The kernel sets a link's alias after creating it, so a link that the daemon is creating briefly looks foreign.
    /// While the daemon runs, two consecutive snapshots must therefore agree.
    /// </summary>
    public async Task CaptureBaseline()
    {
        Baseline = await space.Snapshot();
        if (Daemon.Running)
            await Eventually.Holds(AssertUnchanged, 10, this);

        async Task AssertUnchanged()
        {
            var previous = Baseline;
            Baseline = await space.Snapshot();
            Lines.AssertEquivalent(previous.ForeignState, Baseline.ForeignState);
        }
    }

    /// <summary>Runs a cluster command and returns the arguments of the join command that it prints.</summary>
    public async Task<string> GetJoinCommand(string command = "token create") =>
        (await Ctl.RunChecked($"cluster {command}")).Split("\nipvlanctl ")[1];

    /// <summary>Runs <c>network create</c> and returns the network ID. The name must be the last argument.</summary>
    public async Task<string> CreateNetwork(string arguments)
    {
        var name = arguments.Split(' ')[^1];
        var id = await Ctl.RunChecked($"network create {arguments}");
        _networks.Add(name);
        Assert.Matches("^[0-9a-f]{32}$", id);
        return id;
    }

    /// <summary>Runs <c>network rm</c> and throws if it fails.</summary>
    public async Task RemoveNetwork(string network)
    {
        await Ctl.RunChecked($"network rm {network}");
        _networks.Remove(network);
    }

    /// <summary>
    /// Creates a container in a network, like <c>docker run --net</c>. Takes the network name followed by join options.
    /// </summary>
    public async Task<Container> RunContainer(string arguments)
    {
        var container = await NewContainer();
        return await Join(container, arguments);
    }

    /// <summary>Creates a container that is not in any network.</summary>
    public async Task<Container> NewContainer()
    {
        var space = (await Netns.Create($"c{++_nameCounter}"))[0];
        var container = new Container(space, $"c{_nameCounter}");
        _containers.Add(container);
        await space.Ip("link set lo up");
        return container;
    }

    public async Task<Container> Join(Container container, string arguments) =>
        RecordJoin(container, await Ctl.RunChecked(JoinCommand(container, arguments)));

    /// <summary>Records the container's endpoint ID.</summary>
    public Container RecordJoin(Container container, string id)
    {
        Assert.Matches("^[0-9a-f]{32}$", id);
        var joined = new Container(container.Namespace, container.Name) { Id = id };
        _containers[_containers.IndexOf(container)] = joined;
        return joined;
    }

    public static string JoinCommand(Container container, string arguments)
    {
        var parts = arguments.Split(' ', 2);
        return $"endpoint join {parts[0]} --netns {container.Namespace.Path} --name {container.Name} "
            + $"{parts.ElementAtOrDefault(1)}";
    }

    /// <summary>Removes the endpoint and deletes the namespace, like <c>docker rm -f</c>.</summary>
    public async Task RemoveContainer(Container container)
    {
        await Ctl.RunChecked($"endpoint rm {container.Name}");
        await DeleteNamespace(container);
    }

    /// <summary>Deletes the container's namespace without notifying the daemon.</summary>
    public async Task DeleteNamespace(Container container)
    {
        _containers.Remove(container);
        await container.Namespace.DisposeAsync();
    }

    /// <summary>
    /// Waits until a new host has written its last startup event, then returns the journal's event count.
    /// </summary>
    public async Task<long> WaitForStartupEvents()
    {
        await Eventually.Holds(
            async () => Assert.Matches("ClusterRemembered .* with .* at ", (await Ctl.Journal("show host")).Out),
            seconds: 20,
            this
        );
        return (await Ctl.Status()).JournalEvents;
    }

    /// <summary>
    /// Asserts that a command is rejected, that the error names the input and the rule, and that nothing changed.
    /// </summary>
    /// <param name="events">
    /// The expected event count, or null to skip that check when the rejection itself journals a rollback.
    /// </param>
    public async Task AssertRejected(string line, string input, string rule, NetnsSnapshot kernel, long? events)
    {
        var result = await Ctl.Run(line);

        Assert.True(result.ExitCode == Support.Ctl.Refused, result.ToString());
        Assert.Contains(input, result.Err, StringComparison.Ordinal);
        Assert.Matches(rule, result.Err);
        Lines.AssertEquivalent(kernel.AllState, (await space.Snapshot()).AllState);
        if (events is { } before)
            Assert.Equal(before, (await Ctl.Status()).JournalEvents);
    }

    /// <summary>
    /// Cleans up after a test and asserts that the kernels are back at their baselines. Networks are cluster-wide, so
    /// the endpoints on all hosts are removed first.
    /// </summary>
    public static async Task Clear(params LabHost[] hosts)
    {
        foreach (var host in hosts)
            await host.ClearEndpoints();
        foreach (var host in hosts)
            await host.ClearNetworks();
        foreach (var host in hosts)
            await host.WaitForBaseline();
    }

    /// <summary>
    /// Waits until the kernel is back at its baseline. Removal commands return before the kernel is updated.
    /// </summary>
    public Task WaitForBaseline() => Eventually.Holds(AssertBaseline, 5, this);

    /// <summary>Asserts that the kernel is at its baseline, without waiting.</summary>
    public async Task AssertBaseline() => Lines.AssertEquivalent(Baseline.AllState, (await space.Snapshot()).AllState);

    public async ValueTask DisposeAsync()
    {
        if (Docker is not null)
            await Docker.DisposeAsync();
        await Daemon.DisposeAsync();
        foreach (var container in _containers)
            await container.Namespace.DisposeAsync();
    }

    private async Task ClearEndpoints()
    {
        if (!Daemon.Running)
            await Daemon.Start();
        foreach (var endpoint in await Ctl.Endpoints())
            await Ctl.Run($"endpoint rm {endpoint.Id}");
        foreach (var container in _containers.ToArray())
            await DeleteNamespace(container);
    }

    /// <summary>
    /// Removes the test's networks. Retries because removal involves the other hosts, and a restarted daemon may not
    /// have rejoined them yet.
    /// </summary>
    private async Task ClearNetworks()
    {
        await Eventually.Holds(
            async () =>
            {
                foreach (var network in _networks)
                    await Ctl.Run($"network rm {network}");
                Assert.Empty(await Ctl.Networks());
            },
            seconds: 20,
            this
        );
        _networks.Clear();
    }
}
