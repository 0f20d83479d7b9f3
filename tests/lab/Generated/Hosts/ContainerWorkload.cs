using System.Collections.Concurrent;
using System.Net.NetworkInformation;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated.Hosts;

/// <param name="Address">The address that the daemon acknowledged.</param>
internal sealed record WorkloadContainer(Netns Space, string Network, string Address);

/// <summary>
/// A host's containers that only exercise the control plane: they claim blocks, or come and go in the background. One
/// whose join was not acknowledged is deleted, as a container runtime does.
/// </summary>
internal sealed class ContainerWorkload(FaultyHost host)
{
    /// <summary>The network in which containers come and go, and its subnet.</summary>
    public const string Flat = "flat",
        FlatSubnet = "10.50.0.0/24";

    private const int TargetContainers = 6;

    private readonly ConcurrentDictionary<WorkloadContainer, int> _boots = [];

    /// <summary>
    /// The containers whose join was acknowledged since the last boot, and that were not asked to leave.
    /// </summary>
    public List<WorkloadContainer> Containers => [.. _boots.Where(c => c.Value == host.Boots).Select(c => c.Key)];

    /// <summary>Called when a join has been acknowledged.</summary>
    public Action<WorkloadContainer>? OnJoined { get; set; }

    /// <summary>Reads a namespace's global addresses from the kernel.</summary>
    public static List<string> ReadAddresses(string space) =>
        KernelHost.RunInNamespace(space, () =>
            NetworkInterface
                .GetAllNetworkInterfaces()
                .Where(link => link.Name != "lo")
                .SelectMany(link => link.GetIPProperties().UnicastAddresses)
                .Where(a => !a.Address.IsIPv6LinkLocal)
                .Select(a => $"{a.Address}")
                .ToList()
        );

    public async Task<(WorkloadContainer? Container, string? Error)> Join(
        string network,
        string? address = null,
        double seconds = 8
    )
    {
        var (boot, space) = (host.Boots, (await Netns.Create(host.Name))[0]);
        var request = new JoinEndpointRequest(network, space.Path, space.Name, address);
        var response = await host.Ctl.Send(HttpMethod.Post, "v1/endpoints", request, seconds);
        if (RegistryClient.Parse<EndpointDetail>(response) is not { } endpoint)
        {
            await Delete(space);
            return (null, response is NodeCallError error ? error.Reasons[0].Text : $"{response}");
        }

        var container = new WorkloadContainer(space, network, endpoint.Addresses[0].Split('/')[0]);
        _boots[container] = boot;
        if (boot != host.Boots)
            await Delete(container);
        OnJoined?.Invoke(container);
        return (container, null);
    }

    /// <summary>Removes the container regardless of the daemon's reply.</summary>
    public async Task Leave(WorkloadContainer container)
    {
        if (!_boots.TryRemove(container, out _))
            return;
        await host.Ctl.Send(HttpMethod.Delete, $"v1/endpoints/{container.Space.Name}", seconds: 5);
        await Delete(container.Space);
    }

    /// <summary>
    /// A third of the joins ask for an address near the start of a block, which usually belongs to another host. If
    /// that host forgets that it lent the address, it soon allocates a duplicate.
    /// </summary>
    public Task JoinOrLeave(Random random)
    {
        var containers = Containers.FindAll(c => c.Network == Flat);
        var address = random.Next(3) == 0 ? $"10.50.0.{(16 * random.Next(4)) + random.Next(2, 12)}" : null;
        return containers.Count < TargetContainers + random.Next(TargetContainers)
            ? Join(Flat, address)
            : Leave(containers[random.Next(containers.Count)]);
    }

    public Task DeleteAll() => Task.WhenAll(_boots.Keys.Select(Delete));

    private async Task Delete(WorkloadContainer container)
    {
        if (_boots.TryRemove(container, out _))
            await Delete(container.Space);
    }

    private async Task Delete(Netns space)
    {
        await host.KeepInode(space);
        await space.DisposeAsync();
    }
}
