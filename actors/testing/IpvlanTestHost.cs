using IpvlanActors.Testing.Internal;

namespace IpvlanActors.Testing;

/// <summary>A host of an <see cref="IpvlanTestCluster"/>, with its simulated containers.</summary>
public sealed class IpvlanTestHost
{
    private readonly SimulatedHost _host;

    internal IpvlanTestHost(SimulatedHost host) => _host = host;

    public string Name => _host.Name;

    /// <summary>The address for clients, such as <c>127.0.0.1:20001</c>. A restart keeps it.</summary>
    public string Contact => $"127.0.0.1:{_host.Port}";

    public bool IsRunning => _host.IsRunning;

    /// <summary>Whether this host currently runs the registry.</summary>
    public bool RunsRegistry => IsRunning && _host.ReadModels.Cluster.Current.IsRegistryHere;

    /// <summary>Creates the network namespace of a container, like <c>ip netns add</c>.</summary>
    /// <returns>The namespace's path.</returns>
    /// <exception cref="ArgumentException">The container already exists.</exception>
    public string AddContainer(string name) =>
        _host.Kernel.ResolveSandbox(GetPath(name)).Sandbox is null
            ? _host.Kernel.AddSandbox(GetPath(name)).Path
            : throw new ArgumentException($"{Name} already has container '{name}'. Use another name.", nameof(name));

    /// <summary>Returns the addresses that a container's ipvlan links have in the simulated kernel.</summary>
    /// <exception cref="ArgumentException">The container does not exist.</exception>
    public IReadOnlyList<string> GetAddresses(string container)
    {
        var sandbox = _host.Kernel.ResolveSandbox(GetPath(container)).Sandbox
            ?? throw new ArgumentException(
                $"{Name} has no container '{container}'. Create it with {nameof(AddContainer)}.",
                nameof(container)
            );
        return [.. _host.Kernel.Observe([sandbox]).Sandboxes[0].Slaves.SelectMany(s => s.Addresses, (_, a) => $"{a}")];
    }

    /// <summary>
    /// Stops the daemon without notice to other hosts or clients. Its journal and its containers remain. Has no effect
    /// on a stopped host.
    /// </summary>
    public Task Kill() => _host.Kill();

    /// <summary>
    /// Starts the daemon from its journal, and kills it first if it is running. To wait until it has rejoined the
    /// cluster, call <see cref="IpvlanTestCluster.WaitUntilReady"/>.
    /// </summary>
    public async Task Restart()
    {
        await _host.Kill();
        await _host.Start();
    }

    private static string GetPath(string container) => "/run/netns/" + container;
}
