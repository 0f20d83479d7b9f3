using System.Collections.Concurrent;
using System.Diagnostics;

namespace IpvlanActors.Ctl.Docker;

/// <summary>
/// Moves a network and its containers to one of the two drivers. Each step is derived from dockerd's current state, so
/// the same code starts, resumes and rolls back a migration.
/// </summary>
/// <remarks>
/// Docker cannot rename a network or change its driver, so all containers must be disconnected while it is replaced.
/// Stopped containers are disconnected first and connected last, which keeps them out of the interruption.
/// </remarks>
/// <param name="waitUntilUsable">Runs before containers are connected to the ipvland network.</param>
internal sealed class MigrationRunner(
    MigrationApi docker,
    MigrationPlan plan,
    Func<DockerNetwork, Task> waitUntilUsable
)
{
    private static readonly ParallelOptions Concurrency = new() { MaxDegreeOfParallelism = 8 };

    private readonly ConcurrentDictionary<string, long> _disconnected = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, ContainerOutcome> _outcomes = new(StringComparer.Ordinal);

    /// <returns>The outcome for each container of the plan.</returns>
    /// <exception cref="MigrationException">A step failed. The plan stays stored.</exception>
    public async Task<List<ContainerOutcome>> MoveTo(DockerNetwork target)
    {
        var network = await docker.FindNetwork(target.Name);
        if (network is not null && network.Driver != target.Driver)
        {
            await Remove(network);
            network = null;
        }

        if (network is null)
        {
            await docker.CreateNetwork(target);
            network = await docker.FindNetwork(target.Name)
                ?? throw MigrationException.Fail($"network {target.Name} was removed during the migration.");
        }

        if (target.Driver == plan.Ipvland.Driver)
            await waitUntilUsable(target);
        await ConnectAll(network);
        await plan.Delete(docker);
        return [.. plan.Containers.Select(c => _outcomes[c.Id])];
    }

    private async Task Remove(DockerNetwork network)
    {
        if (network.Driver != plan.BuiltIn.Driver && network.Driver != plan.Ipvland.Driver)
        {
            throw MigrationException.Fail(
                $"network {network.Name} has been re-created with driver {network.Driver}. Remove it with 'docker "
                    + $"network rm {network.Name}'."
            );
        }

        var connected = await docker.ListContainers(network);
        if (connected.Find(c => !plan.Containers.Exists(p => p.Id == c.Id)) is { } added)
        {
            var name = added.Name.TrimStart('/');
            throw MigrationException.Fail(
                $"container {name} was connected after the migration started. Disconnect it with 'docker network "
                    + $"disconnect {network.Name} {name}'."
            );
        }

        foreach (var isRunning in (bool[])[false, true])
        {
            await ForEach(
                plan.Containers.Where(p => connected.Exists(c => c.Id == p.Id && c.State.Running == isRunning)),
                container => Disconnect(network, container, isRunning)
            );
        }

        await docker.RemoveNetwork(network);
    }

    private async Task ConnectAll(DockerNetwork network)
    {
        // A container that started during an interruption can hold another's address, so disconnect those first.
        var pending = new ConcurrentDictionary<string, bool>(StringComparer.Ordinal);
        await ForEach(plan.Containers, async container =>
        {
            if (await docker.InspectContainer(container.Id) is not { } current)
            {
                _outcomes[container.Id] = ContainerOutcome.Of(container, ContainerOutcome.Removed);
                return;
            }

            var (endpoint, isRunning) = (current.NetworkSettings.Find(network), current.State.Running);
            if (
                endpoint is not null
                && (!isRunning || network.HasActiveEndpoint(container.Id))
                && Matches(endpoint, container.Settings)
            )
            {
                _outcomes.TryAdd(container.Id, ContainerOutcome.Of(container, ContainerOutcome.GetState(isRunning)));
                return;
            }

            if (endpoint is not null)
                await Disconnect(network, container, isRunning);
            pending[container.Id] = isRunning;
        });
        await ForEach(
            plan.Containers.Where(c => pending.ContainsKey(c.Id)).OrderByDescending(c => pending[c.Id]),
            container => Connect(network, container, pending[container.Id])
        );
    }

    private async Task Disconnect(DockerNetwork network, MigratedContainer container, bool isRunning)
    {
        // After a failed connect, dockerd can list the network in a running container that has no endpoint in it.
        if (isRunning && !network.HasActiveEndpoint(container.Id))
            return;
        _disconnected.TryAdd(container.Id, Stopwatch.GetTimestamp());
        await docker.Disconnect(network, container);
    }

    private async Task Connect(DockerNetwork network, MigratedContainer container, bool isRunning)
    {
        await docker.Connect(network, container);
        var outcome = ContainerOutcome.Of(container, ContainerOutcome.GetState(isRunning));
        var isMeasured = _disconnected.TryGetValue(container.Id, out var since);
        var interruption = isMeasured
            ? Stopwatch.GetElapsedTime(since)
            : TimeProvider.System.GetUtcNow() - plan.Started;
        _outcomes[container.Id] = isRunning
            ? outcome with
            {
                InterruptionSeconds = Math.Round(interruption.TotalSeconds, 3),
                IsUpperBound = !isMeasured,
            }
            : outcome;
    }

    private static bool Matches(DockerEndpoint current, DockerEndpoint planned) =>
        !planned.Addresses.All.Except(current.Addresses.All).Any()
        && !(planned.Aliases ?? []).Except(current.Aliases ?? []).Any();

    /// <summary>Runs a step for every container, even after a failure, and then reports all failures.</summary>
    private async Task ForEach(IEnumerable<MigratedContainer> containers, Func<MigratedContainer, Task> step)
    {
        var errors = new ConcurrentQueue<NodeCallError>();
        await Parallel.ForEachAsync(containers, Concurrency, async (container, _) =>
        {
            try
            {
                await step(container);
            }
            catch (MigrationException e) when (e.Error is NodeCallError error)
            {
                if (await docker.InspectContainer(container.Id) is null)
                    _outcomes[container.Id] = ContainerOutcome.Of(container, ContainerOutcome.Removed);
                else
                    errors.Enqueue(error);
            }
        });
        if (!errors.IsEmpty)
            throw new MigrationException(new NodeCallError([.. errors.SelectMany(e => e.Reasons)]));
    }
}
