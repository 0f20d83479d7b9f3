using System.Collections.Concurrent;
using System.Text.Json;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <param name="Address">The address that the daemon acknowledged.</param>
/// <param name="Boot">The machine's boot count. The container does not survive a power loss.</param>
internal sealed record WorkloadContainer(string Name, string Network, string Address, int Boot)
{
    public override string ToString() => $"{Name} ({Network}, {Address})";
}

/// <summary>
/// Continuously adds and removes containers on one machine, and tracks those that the daemon confirmed as connected.
/// Any other container is only expected to be removable.
/// </summary>
internal sealed class ContainerWorkload(LabMachine machine, IReadOnlyList<(string Name, string Subnet)> networks)
    : IAsyncDisposable
{
    private const int TargetContainers = 8;

    private readonly ConcurrentDictionary<string, WorkloadContainer> _containers = [];
    private volatile bool _paused;
    private Task _work = Task.CompletedTask;
    private int _nameCounter;

    /// <summary>Containers whose join was acknowledged and that have not been asked to leave.</summary>
    public IReadOnlyList<WorkloadContainer> Containers =>
        [.. _containers.Values.Where(t => machine.IsOn && t.Boot == machine.Boots)];

    public bool IsOn => machine.IsOn;

    public int Joins { get; private set; }

    public int Leaves { get; private set; }

    public void Start()
    {
        _paused = false;
        _work = RunLoop();
    }

    public void Pause() => _paused = true;

    /// <summary>Completes after <see cref="Pause"/> once in-flight operations have finished.</summary>
    public Task WaitForIdle() => Task.WhenAll(_work);

    /// <returns>The error, or null if a new container was connected to the network.</returns>
    public async Task<string?> Join(string network, string? address = null)
    {
        var (name, boot) = ($"{machine.Name}c{Interlocked.Increment(ref _nameCounter)}", machine.Boots);
        await machine.AddContainer(name);
        var request = new JoinEndpointRequest(network, $"/run/netns/{name}", name, address);
        var response = await machine.Send(HttpMethod.Post, "v1/endpoints", request);
        if (response is NodeCallSuccess { Body: var body })
        {
            var endpoint = JsonSerializer.Deserialize(body, ContractJson.Default.EndpointDetail)!;
            _containers[name] = new(name, network, endpoint.Addresses[0].Split('/')[0], boot);
            Joins++;
            return null;
        }

        await machine.RemoveContainer(name);
        return response switch
        {
            NodeCallError refusal => string.Join("; ", refusal.Reasons.Select(r => r.Text)),
            _ => response.ToString(),
        };
    }

    /// <summary>Removes the container regardless of the daemon's reply, as a container runtime does.</summary>
    public async Task Leave(WorkloadContainer container)
    {
        _containers.TryRemove(container.Name, out _);
        if (await machine.Send(HttpMethod.Delete, $"v1/endpoints/{container.Name}") is NodeCallSuccess)
            Leaves++;
        await machine.RemoveContainer(container.Name);
    }

    /// <summary>Removes all endpoints of a network, including those whose join was never acknowledged.</summary>
    public async Task RemoveEndpoints(string network)
    {
        foreach (var container in Containers.Where(t => t.Network == network))
            await Leave(container);
        foreach (var endpoint in (await machine.Ctl.Endpoints()).Where(e => e.Network == network))
            await machine.Send(HttpMethod.Delete, $"v1/endpoints/{endpoint.Id}");
    }

    public async ValueTask DisposeAsync()
    {
        Pause();
        await WaitForIdle();
    }

    private async Task RunLoop()
    {
        while (!_paused)
        {
            try
            {
                if (machine is { IsOn: true, Daemon.Running: true })
                    await JoinOrLeave();
            }
            catch (LabException)
            {
                // The machine lost power during the operation.
            }

            await Task.Delay(Random.Shared.Next(50, 400));
        }
    }

    /// <summary>
    /// Picks an address near the start of one of the first four blocks, which usually belongs to another host. If that
    /// host forgets that it lent the address, it soon allocates a duplicate, which exposes the bug.
    /// </summary>
    private static string FixedAddress(string subnet)
    {
        var blockSize = subnet.EndsWith("/24", StringComparison.Ordinal) ? 16 : 64;
        return $"{subnet[..subnet.LastIndexOf('.')]}.{(blockSize * Random.Shared.Next(4)) + Random.Shared.Next(2, 12)}";
    }

    private async Task JoinOrLeave()
    {
        var containers = Containers;
        var (network, subnet) = networks[Random.Shared.Next(networks.Count)];
        if (
            containers.Count < TargetContainers
            || (Random.Shared.Next(2) == 0 && containers.Count < 2 * TargetContainers)
        )
        {
            await Join(network, Random.Shared.Next(3) == 0 ? FixedAddress(subnet) : null);
        }
        else
        {
            await Leave(containers[Random.Shared.Next(containers.Count)]);
        }
    }
}
