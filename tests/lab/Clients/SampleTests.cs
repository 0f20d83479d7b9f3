using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Clients;

/// <summary>Runs the programs that tests/sample/run has built from the packages.</summary>
[Trait("run", "by name")]
public sealed partial class SampleTests() : ReachableCluster(9)
{
    private readonly List<string> _expected = [];
    private readonly List<SampleNode> _nodes = [];

    /// <summary>The client for the node that was started last.</summary>
    private HttpClient Http => _nodes[^1].Http;

    public override async Task DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        await base.DisposeAsync();
    }

    /// <summary>The only contact is an agent, so the service must learn of the other hosts from it.</summary>
    [KernelFact]
    public async Task Sample_misses_no_event_on_nine_hosts_while_its_contact_and_the_registry_host_are_killed()
    {
        var agent = GetHost((await H1.Ctl.Cluster()).Members.First(member => member.Agent).Host);
        await StartService($"--Ipvlan:Contacts:0={agent.Address}:4053");
        foreach (var host in Hosts)
            await Attach(1, host);

        // The agent may have referred the service to a member, so both are killed.
        var health = await GetHealth();
        var contact = GetHost(ConnectedHost().Match(health).Groups[1].Value);
        var killed = new HashSet<LabHost> { agent, contact };
        await Task.WhenAll(killed.Select(host => host.Daemon.Kill()));
        var running = Hosts.Except(killed).ToList();
        await CreateWithoutService(2, running[^1]);
        await Attach(1, running[^2]);

        // Two lost voters would leave no majority.
        await Task.WhenAll(killed.Select(host => host.Daemon.Start()));
        await WaitUntilSettled();
        var status = await H1.Ctl.Cluster();
        var registry = GetHost(status.Members.Single(member => member.Address == status.Registry).Host);
        await registry.Daemon.Kill();
        running = [.. Hosts.Where(host => host != registry)];
        await Attach(3, running[^1]);
        await CreateWithoutService(4, running[0]);

        await registry.Daemon.Start();
        await WaitUntilSettled();
        await Attach(3, registry);
        await Attach(3, contact);
        await Eventually.Holds(
            async () => Assert.Equal(_expected.Order(), (await Http.GetFromJsonAsync<string[]>("activity"))!.Order()),
            60
        );

        // A kernel without ipvlan keeps its host degraded, so only the connection's health is checked.
        await Eventually.Holds(async () => Assert.Matches(HealthyConnection(), await GetHealth()), 60);
    }

    private async Task<string> GetHealth()
    {
        using var response = await Http.GetAsync("health");
        return await response.Content.ReadAsStringAsync();
    }

    private async Task Attach(int tenant, LabHost host)
    {
        var (container, name) = (await host.NewContainer(), host.Name);
        using var response = await Http.PutAsync(
            $"tenants/{tenant}/containers/{name}/{container.Namespace.Name}",
            null
        );
        Assert.True(response.IsSuccessStatusCode, $"{await response.Content.ReadAsStringAsync()}\n{_nodes[^1].Output}");
        var addresses = (await response.Content.ReadFromJsonAsync<string[]>())!;
        await container.AssertAddresses(addresses);
        if (!_expected.Contains($"tenant-{tenant} was created"))
            _expected.Add($"tenant-{tenant} was created");
        _expected.Add($"tenant-{tenant}-{container.Namespace.Name} got {addresses[0]} on {name}");
    }

    /// <summary>Causes events with ipvlanctl, which does not wait for the service to fail over.</summary>
    private async Task CreateWithoutService(int tenant, LabHost host)
    {
        var (network, name) = ($"tenant-{tenant}", host.Name);
        await host.CreateNetwork($"--subnet 10.{tenant}.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 {network}");
        var container = await host.NewContainer();
        await host.Ctl.RunChecked(
            $"endpoint join {network} --netns {container.Namespace.Path} --name {network}-x --ip 10.{tenant}.0.9"
        );
        await host.Ctl.RunChecked($"endpoint rm {network}-x");
        _expected.AddRange(
            $"{network} was created",
            $"{network}-x got 10.{tenant}.0.9/16 on {name}",
            $"{network}-x was removed from {name}"
        );
    }

    private async Task<SampleNode> StartService(params string[] arguments)
    {
        var node = new SampleNode(Profile, arguments);
        _nodes.Add(node);
        await node.WaitUntilListening();
        return node;
    }

    [GeneratedRegex(@"connected to host (h\d)")]
    private static partial Regex ConnectedHost();

    [GeneratedRegex(@"^(Healthy|Degraded): connected to host h\d(?!.*(it cannot reach|it knows no registry))")]
    private static partial Regex HealthyConnection();

    [Trait("run", "by name")]
    public sealed class Guide() : ReachableCluster(3)
    {
        [KernelFact]
        public async Task Program_from_the_guide_gets_a_reply()
        {
            string[] command =
            [
                "-C",
                Path.GetDirectoryName(Profile)!,
                "dotnet",
                $"{SampleNode.Programs}/billing/billing.dll",
            ];
            var output = (await Shell.Run("env", command, seconds: 90)).EnsureSuccess().Out;

            // The hosts are degraded if the kernel has no ipvlan.
            Assert.Matches(@"(?m)^h\d is (ready|degraded)$", output);
        }
    }
}
