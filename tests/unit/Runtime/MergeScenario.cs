using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Recovery;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Four hosts that start without seeds, and the steps that merge tests share.</summary>
public abstract class MergeScenario : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts =
    [
        .. FreePort
            .Take(4)
            .Select((port, i) => new ClusterHost($"h{i + 1}", $"10.0.0.{i + 1}", port) { Machine = $"m{i + 1}" }),
    ];

    internal ClusterHost H1 => _hosts[0];

    internal ClusterHost H2 => _hosts[1];

    internal ClusterHost H3 => _hosts[2];

    internal ClusterHost H4 => _hosts[3];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    /// <summary>Starts a cluster with the L3 network "web". A single host runs standalone.</summary>
    internal static async Task FormCluster(params ClusterHost[] hosts)
    {
        foreach (var host in hosts.Where(_ => hosts.Length > 1))
            host.Seeds = [hosts[0].Port];
        foreach (var host in hosts)
            await host.Start();
        await WaitForCluster(hosts);
        await Create(hosts[0], "web", "10.1.0.0/16");
        await Eventually.True(() => hosts.All(h => h.View.Networks.Count == 1), "the network is attached");
    }

    internal static async Task Create(ClusterHost host, string name, string subnet) =>
        AssertSuccess<NetworkReply>(
            await host.Ask(TestNode.BuildCreate(name, subnet, ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );

    internal static async Task Restart(ClusterHost host, params ClusterHost[] seeds)
    {
        await host.Stop();
        host.Seeds = [.. seeds.Select(s => s.Port)];
        await host.Start();
    }

    /// <summary>Waits until the hosts form one healthy cluster, with voters or the registry on the first.</summary>
    internal static async Task WaitForCluster(params ClusterHost[] hosts)
    {
        await PromotionTests.WaitUntilHealthy(hosts[0], hosts);
        await Eventually.True(
            () =>
                hosts.All(h =>
                    h.View.Host.Cluster?.Members.Count == hosts.Length
                    && h.ReadModels.Compared.Current.Cluster == hosts[0].View.Host.Cluster?.Id
                    && StoredJournal.ReadCatalogue(Path.Combine(h.Folder, "journal.db")).Version > 0
                ),
            "all hosts have the cluster's catalogue"
        );
    }

    /// <summary>Waits until every host routes each remote container to that container's host.</summary>
    internal static Task WaitForRoutes(params ClusterHost[] hosts) =>
        Eventually.NoProblems(
            () =>
                from owner in hosts
                from address in Addresses(owner)
                from host in hosts.Except([owner])
                let route = host
                    .Kernel.Observe([])
                    .Routes.Where(r => r.Destination.Contains(address) && r.Table == 0)
                    .MaxBy(r => r.Destination.Length)
                where route?.NextHop?.ToString() != $"10.0.0.{owner.Machine[1..]}"
                select $"{host.Machine} routes {address} on {owner.Machine} incorrectly: {route}",
            seconds: 30
        );

    internal static IEnumerable<Ip> Addresses(ClusterHost host) =>
        host.View.Networks.Values.SelectMany(n => n.Blocks.Values).SelectMany(b => b.Used.Keys);

    internal static Task WaitForConflict(ClusterHost host, string text) =>
        Eventually.NoProblems(
            () =>
                new[] { string.Join(' ', host.ReadModels.ClusterConflicts.Current.Select(c => $"{c.Text} {c.Advice}")) }
                    .Where(all => !all.Contains(text, StringComparison.Ordinal))
                    .Select(all => $"expected {host.Machine} to report '{text}', got '{all}'"),
            seconds: 30
        );

    internal static Task<object> Merge(ClusterHost host, ClusterHost? target = null, bool isDryRun = false) =>
        host.Node.Commands.Ask(
            new MergeClusterCommand(target is null ? null : $"127.0.0.1:{target.Port}", isDryRun),
            TimeSpan.FromSeconds(60)
        );

    internal static string Summary(object reply)
    {
        var (imported, unified, hosts) = AssertSuccess<MergedReply>(reply);
        return $"{string.Join(' ', hosts)}|{string.Join(' ', imported)}|{string.Join(' ', unified)}";
    }

    internal static T AssertSuccess<T>(object reply)
    {
        Assert.True(reply is T, (reply as Refused)?.Reasons[0].Text);
        return (T)reply;
    }

    internal static Refusal AssertRefused(object reply) => Assert.Single(Assert.IsType<Refused>(reply).Reasons);
}
