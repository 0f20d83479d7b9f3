using IpvlanActors.Client;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Clients;

/// <summary>Runs the sample as an Akka cluster of four nodes.</summary>
[Trait("run", "by name")]
public sealed class SampleClusterTests() : ReachableCluster(3)
{
    [KernelFact]
    public async Task View_equals_the_listings_after_a_node_and_a_host_are_killed_and_the_journals_compacted()
    {
        await using var first = new SampleNode(Profile);
        await first.WaitUntilListening();
        await using var second = new SampleNode(Profile, $"--Seed={first.NodePort}");
        await using var third = new SampleNode(Profile, $"--Seed={first.NodePort}");
        await Task.WhenAll(second.WaitUntilUp(), third.WaitUntilUp());

        // A node is admitted only after the others have seen each other, which they need to form a majority.
        await using var fourth = new SampleNode(Profile, $"--Seed={first.NodePort}");
        await fourth.WaitUntilUp();
        foreach (var host in Hosts)
            await Attach(second, 1, host);
        await AssertView(first, await List(Hosts));
        await AssertView(second, await List(Hosts));
        await AssertView(third, await List(Hosts));

        var kept = await List([H1]);
        await Task.WhenAll(first.Kill(), H1.Daemon.Kill());
        await H2.Ctl.RunChecked($"endpoint rm {(await H2.Ctl.Endpoints())[0].Id}");
        foreach (var host in Hosts.Skip(1))
            await host.Ctl.RunChecked("journal compact --keep 0h");
        await AssertView(second, [.. kept, .. await List(Hosts.Skip(1))], lostHost: "h1");
        await Attach(second, 2, H3);

        await H1.Daemon.Start();
        await WaitUntilSettled();
        await H1.Ctl.RunChecked("journal compact --keep 0h");
        await Attach(second, 2, H1);
        var view = await AssertView(second, await List(Hosts));
        Assert.Equal((await H2.Ctl.Networks()).Select(n => n.Id).Order(), view.Networks.Select(n => n.Id).Order());

        await using var restarted = new SampleNode(Profile, $"--Node={first.NodePort}", $"--Seed={second.NodePort}");
        await restarted.WaitUntilListening();
        await Attach(restarted, 2, H2);
        await AssertView(restarted, await List(Hosts));
    }

    private static async Task Attach(SampleNode node, int tenant, LabHost host)
    {
        var container = await host.NewContainer();
        var path = $"tenants/{tenant}/containers/{host.Name}/{container.Namespace.Name}";
        using var response = await node.Http.PutAsync(path, null);
        Assert.True(response.IsSuccessStatusCode, $"{await response.Content.ReadAsStringAsync()}\n{node.Output}");
        await container.AssertAddresses((await response.Content.ReadFromJsonAsync<string[]>())!);
    }

    private static async Task<List<string>> List(IEnumerable<LabHost> hosts)
    {
        var lines = new List<string>();
        foreach (var host in hosts)
        {
            lines.AddRange(
                (await host.Ctl.Endpoints()).Select(e => $"{e.Name} {host.Name} {e.Addresses[0]} {e.State}")
            );
        }

        return lines;
    }

    /// <summary>Repeats a request that gets no reply, because one that was sent to a killed node is lost.</summary>
    private static async Task<View> AssertView(SampleNode node, List<string> expected, string? lostHost = null)
    {
        View? view = null;
        await Eventually.Holds(
            async () =>
            {
                using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(2));
                var error = await Record.ExceptionAsync(async () =>
                    view = await node.Http.GetFromJsonAsync<View>("view", deadline.Token)
                );
                Assert.True(error is null, $"{error}\n{node.Output}");
                Assert.Equal(
                    expected.Order(),
                    view!.Endpoints.Select(e => $"{e.Name} {e.Host} {e.Addresses[0]} {e.State}").Order()
                );
                if (lostHost is not null)
                    Assert.Contains(lostHost, Assert.Single(view.Warnings), StringComparison.Ordinal);
            },
            90
        );
        return view!;
    }

    private sealed record View(NetworkInfo[] Networks, ClusterEndpoint[] Endpoints, string[] Warnings);
}
