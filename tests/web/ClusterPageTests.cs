using IpvlanActors.Tests.Web.Support;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests the page with 25 synthetic hosts, of which h3 is down.</summary>
[Collection(BrowserCollection.Name)]
public sealed class ClusterPageTests(Browser browser) : IAsyncLifetime
{
    private const int Hosts = 25;

    private readonly SyntheticCluster _cluster = new(Hosts, endpoints: 1);

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [BrowserFact]
    public async Task Every_group_is_shown_although_one_alone_exceeds_the_limit()
    {
        foreach (var n in Enumerable.Range(2, Hosts - 1))
        {
            _cluster.SetContainers(
                n,
                [
                    new() { Project = "customer-portal", Container = $"{RealCluster.LongName}{n}" },
                    new() { Project = "customer-portal", Container = $"customer-portal-production-frontend-{n}" },
                    new() { Namespace = n % 8 == 0 ? "billing" : "monitoring", Pod = $"agent-7d9c5b6f4-x{n}" },
                ]
            );
        }

        var page = await browser.Open(_cluster.Link);

        await Expect(page.Locator(".group"))
            .ToHaveTextAsync([
                "customer-portal Compose project, 13 of 48 containers",
                "monitoring namespace, 13 of 21 containers",
                "billing namespace, 3 containers",
                "Other containers 1 container",
            ]);
        foreach (var width in (int[])[1360, 360])
        {
            await page.SetViewportSizeAsync(width, 800);
            await Browser.Screenshot(page, $"25-hosts-{width}");
            await Browser.AssertNothingIsClipped(page);
        }
    }

    [BrowserFact]
    public async Task Container_is_marked_while_the_routes_to_its_host_are_withdrawn()
    {
        _cluster.SetContainers(2, [new() { Container = "postgres" }]);
        var page = await browser.Open(_cluster.Link);
        var state = page.Locator("#containers .row", new() { HasTextString = "postgres" }).Locator(".status");
        await Expect(state).ToHaveTextAsync("joined");

        _cluster.SetDead(2, true);

        await Expect(state).ToHaveTextAsync("joinedunreachable from h1 in net-0: the route is withdrawn");
    }

    [BrowserFact]
    public async Task Unreachable_host_without_routes_is_shown_as_down()
    {
        _cluster.SetContainers(3, [new() { Container = "redis" }]);
        _cluster.RemoveRoutes();

        var page = await browser.Open(_cluster.Link);

        await Expect(page.Locator("#hosts .row").First).ToContainTextAsync("h3downits ipvland does not respond");
        await Expect(page.Locator("#containers td.status").First).ToHaveTextAsync("staleh3 is down");
    }

    [BrowserFact]
    public async Task Refused_requests_are_reported_and_not_shown_as_empty_lists()
    {
        var page = await browser.Open(_cluster.Link);
        await Expect(page.Locator("#containers"))
            .ToContainTextAsync($"Failed to load the traffic: {SyntheticCluster.RefusalText}");
        await Expect(page.Locator("#map"))
            .ToHaveTextAsync($"Failed to load the connections: {SyntheticCluster.RefusalText}");

        await page.Locator("#tabs").GetByText("Policy").ClickAsync();
        await Expect(page.Locator("#denials")).ToContainTextAsync("Failed to load the denials");
        await Expect(page.Locator("#denials .empty")).ToHaveCountAsync(0);

        await page.FillAsync("#past-time", "2026-01-01T12:00");
        await Expect(page.Locator("#list"))
            .ToHaveTextAsync($"Failed to load the cluster: {SyntheticCluster.RefusalText}");
        await Expect(page.GetByText("Back to now")).ToBeVisibleAsync();
    }

    [BrowserFact]
    public async Task Host_that_waits_for_its_cluster_says_so()
    {
        var alone = new SyntheticCluster(hosts: 1, endpoints: 1);
        await alone.InitializeAsync();
        try
        {
            var headline = (await browser.Open(alone.Link)).Locator("#headline");
            await Expect(headline).ToHaveTextAsync("1 container on h1.");

            alone.Disconnect("this host is waiting to rejoin its cluster");

            await Expect(headline).ToContainTextAsync("h1 is not connected to its cluster.");
        }
        finally
        {
            await alone.DisposeAsync();
        }
    }
}
