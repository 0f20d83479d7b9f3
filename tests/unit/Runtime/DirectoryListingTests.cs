using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.State;
using Xunit;
using static IpvlanActors.Tests.Unit.Endpoints.DirectoryScene;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class DirectoryListingTests
{
    private readonly ReadModels _models = new(new HostViewStore(HostView.Empty));

    [Theory]
    [InlineData(true, true, 1, "current", "")]
    [InlineData(true, true, 2, "stale", "has just started")]
    [InlineData(false, true, 1, "stale", "is unreachable, so its endpoints may be outdated")]
    [InlineData(false, false, 1, "missing", "is unreachable, so its endpoints are not listed")]
    public void Host_state_explains_why_its_endpoints_are_stale_or_missing(
        bool isReachable,
        bool hasFeed,
        int incarnation,
        string state,
        string reason
    )
    {
        Register(HostB, incarnation);
        _models.Writers.Cluster.Current = new([new(HostB, "b:1", "Up", isReachable, false, false)], null);
        if (hasFeed)
            _models.Writers.Directory.Current = Publish(EndpointDirectory.Empty, HostB);

        var host = Assert.Single(DirectoryListing.ListHosts(_models));

        Assert.Equal(state, host.State);
        Assert.Contains(reason, host.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Host_is_down_only_when_all_its_next_hops_are_dead()
    {
        Register(HostB, 1);
        Hop[] hops = [new(Ip.Parse("10.0.0.2"), Link("eth0")), new(Ip.Parse("10.0.1.2"), Link("eth1"))];
        _models.Writers.Hops.Current = [.. hops];
        _models.Writers.OtherHosts.Current = [.. hops.Select(hop => KeyValuePair.Create(hop.Address, HostB))];
        _models.Writers.Peers.Current = new([], [hops[0]], "");
        Assert.False(_models.IsHostDown(HostB));
        _models.Writers.Peers.Current = new([], [.. hops], "");
        Assert.True(_models.IsHostDown(HostB));
    }

    [Fact]
    public void Client_pages_return_every_endpoint_once()
    {
        foreach (var host in new[] { HostA, HostB })
        {
            Register(host, 1);
            DirectoryEntry[] entries = [.. Enumerable.Range(0, 500).Select(n => Entry(host, n, "10.1.0.2"))];
            _models.Writers.Directory.Update(directory => Publish(directory, host, entries));
        }

        var (keys, warnings, after, pages) = (new List<string>(), 0, "", 0);
        do
        {
            var page = ClientQueryHandler.ListDirectory(new() { After = after }, _models).Value.Directory;
            keys.AddRange(page.Endpoints.Select(e => e.HostId + e.Id));
            (after, warnings, pages) = (page.Next, warnings + page.Warnings.Count, pages + 1);
        } while (after.Length > 0);

        Assert.Equal((1000, 1000, 2), (keys.Count, keys.Distinct().Count(), warnings));
        Assert.InRange(pages, 3, 10);
    }

    private void Register(HostId host, long incarnation) =>
        _models.Writers.Catalogue.Update(c =>
            c with
            {
                Hosts = c.Hosts.SetItem(host, new KnownHost("h", incarnation)),
            }
        );
}
