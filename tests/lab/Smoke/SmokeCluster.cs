using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Smoke;

/// <summary>
/// The cluster of the smoke suite: three hosts, of which h3 is in another rack and h1 runs Docker. Its programs are
/// managed and slow to start, so containers join and leave through the API.
/// </summary>
public sealed class SmokeCluster()
    : LabCluster(new(3) { HasTwoRacks = true, Docker = Machine.DockerSkipReason is null ? new() { Hosts = 1 } : null })
{
    /// <summary>Creates a container on a host and joins it to a network.</summary>
    public static async Task<Container> Run(LabHost host, string network, string? name = null)
    {
        var container = await host.NewContainer();
        var request = new JoinEndpointRequest(network, container.Namespace.Path, name ?? container.Name);
        return host.RecordJoin(container, (await host.Ctl.Post<EndpointDetail>("v1/endpoints", request)).Id);
    }

    /// <summary>Creates a network and returns a container in it on each host.</summary>
    public async Task<Container[]> RunOnEveryHost(string arguments)
    {
        await CreateNetwork(arguments);
        var containers = new List<Container>();
        foreach (var host in Hosts)
            containers.Add(await Run(host, arguments.Split(' ')[^1]));
        return [.. containers];
    }

    /// <summary>Removes all endpoints and networks, and asserts that the kernels are as at the start.</summary>
    public async Task RemoveEverything()
    {
        await Recover();
        foreach (var host in Hosts)
        {
            foreach (var endpoint in await host.Ctl.Endpoints())
                await host.Ctl.Send(HttpMethod.Delete, $"v1/endpoints/{endpoint.Id}");
            foreach (var container in host.Containers.ToArray())
                await host.DeleteNamespace(container);
        }

        // The registry refuses to remove a network until every host has reported that it has no endpoints.
        await Eventually.Holds(RemoveNetworks, 20, Hosts);
        foreach (var host in Hosts)
            await host.WaitForBaseline();
    }

    private async Task RemoveNetworks()
    {
        foreach (var network in await H1.Ctl.Networks())
            await H1.Ctl.Send(HttpMethod.Delete, $"v1/networks/{network.Id}");
        foreach (var host in Hosts)
            Assert.Empty(await host.Ctl.Networks());
    }
}
