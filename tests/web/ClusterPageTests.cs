using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests how the page shows other hosts' endpoints and the use of subnets. Host h3 is unreachable.</summary>
[Collection(BrowserCollection.Name)]
public sealed class ClusterPageTests(Browser browser) : IAsyncLifetime
{
    private const int Hosts = 8;

    private readonly SyntheticCluster _cluster = new(Hosts, endpoints: 1);

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [BrowserFact]
    public async Task Endpoints_of_other_hosts_are_listed_by_container_name_and_marked_if_stale()
    {
        _cluster.SetContainers(2, "postgres");
        _cluster.SetContainers(3, "redis");
        var page = await browser.Open(_cluster.Link);
        var rows = page.Locator("#list .grid-row");
        await Expect(rows)
            .ToContainTextAsync(["c0h1net-0", "postgresh2net-010.1.0.66/26joined", "redish3net-010.1.0.130/26stale"]);
        await Expect(page.Locator("#list-note")).ToContainTextAsync("Host h3 is unreachable");
        await page.ScreenshotAsync(
            new() { Path = Path.Combine(Browser.ScreenshotDirectory, "all-hosts.png"), FullPage = true }
        );

        _cluster.SetContainers(2, "postgres", SyntheticCluster.XssPayload);
        await Expect(page.Locator("#list")).ToContainTextAsync(SyntheticCluster.XssPayload);
        await page.FillAsync("#search", "redis-alias");
        await Expect(rows).ToHaveCountAsync(1);
        await rows.ClickAsync();
        await Expect(page.Locator("#detail-kind")).ToHaveTextAsync("Endpoint on h3");
        await Expect(page.Locator("#detail-body")).ToContainTextAsync("Stale");
        await Expect(page.Locator("#detail-body")).ToContainTextAsync("c09e4c920300");
    }

    [BrowserFact]
    [Trait("run", "full")]
    public async Task Endpoints_of_other_hosts_keep_updating_after_one_slow_response()
    {
        _cluster.SetContainers(2, "postgres");
        var page = await browser.Open(_cluster.Link);
        await Expect(page.Locator("#list")).ToContainTextAsync("postgres");

        // The poll during the page load can be slow too, and two slow ones in a row rightly delay the next.
        _cluster.SetContainers(2, "mysql");
        await Expect(page.Locator("#list")).ToContainTextAsync("mysql");
        await page.RouteAsync("**/v1/directory/endpoints", Delay, new() { Times = 1 });

        await Expect(page.Locator("#list")).ToContainTextAsync("redis");
        _cluster.SetContainers(2, "nginx");

        await Expect(page.Locator("#list")).ToContainTextAsync("nginx");

        async Task Delay(Microsoft.Playwright.IRoute route)
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            _cluster.SetContainers(2, "redis");
            await route.ContinueAsync();
        }
    }

    [BrowserFact]
    public async Task Endpoint_is_shown_as_unreachable_while_the_routes_to_its_host_are_withdrawn()
    {
        _cluster.SetContainers(2, "postgres");
        var page = await browser.Open(_cluster.Link);
        var row = page.Locator("#list .grid-row", new() { HasTextString = "postgres" });
        await Expect(row).ToContainTextAsync("joined");

        _cluster.SetDead(2, true);
        await Expect(row).ToContainTextAsync("joined, but unreachable");

        _cluster.SetDead(2, false);
        await Expect(row).Not.ToContainTextAsync("unreachable");
    }

    [BrowserFact]
    public async Task Hosts_show_their_role_version_and_certificate_and_networks_their_protection()
    {
        var page = await browser.Open(_cluster.Link);
        var (hosts, soon) = (page.Locator("#reach .grid-row"), DateTime.UtcNow.AddDays(10.5));
        var id = new Domain.Addressing.HostId(new Guid(2, 1, 1, new byte[8]));
        await page.RouteAsync("**/v1/cluster/certificates", route =>
            route.FulfillAsync(new() { Json = new[] { new { hostId = $"{id}", expires = soon } } })
        );
        await page.ReloadAsync();

        await Expect(hosts.Locator(".cell:nth-child(2) .cell-text"))
            .ToHaveTextAsync(["registry", "voter", "unreachable", "up", "voter", "up", "up", "up"]);
        await Expect(hosts.Nth(5)).ToContainTextAsync("1.0unknown");
        await Expect(hosts.Nth(1).Locator(".is-bad")).ToHaveTextAsync($"until {soon:yyyy-MM-dd}");
        await Expect(page.Locator(".card", new() { HasTextString = "net-1" }).Locator(".badge"))
            .ToHaveTextAsync(["closed", "encrypted"]);
        await Expect(page.Locator(".card", new() { HasTextString = "net-0" }).Locator(".badge")).ToHaveCountAsync(0);
        await hosts.Nth(1).Locator("[role=rowheader]").ClickAsync();
        await Expect(page.Locator("#detail-body")).ToContainTextAsync("its journalVersion1.1.0Certificateexpires on");
        await Screenshot("host.png");

        await page.SetViewportSizeAsync(360, 740);
        await Screenshot("phone-host.png");
        await page.ClickAsync("#close");
        await page.ClickAsync("#tab-routes");
        await Expect(page.Locator("#list.is-stacked .grid-row").First).ToBeVisibleAsync();
        await Screenshot("phone-cluster.png");
        Assert.Empty(await Browser.FindClippedTexts(page, "#list .grid-row .cell:not(:last-child) .cell-text"));
        Assert.Empty(await Browser.FindClippedTexts(page, "#reach .grid-row .cell:nth-child(-n+2) .cell-text"));

        Task Screenshot(string name) =>
            page.ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, name), FullPage = true });
    }

    [BrowserFact]
    public async Task Headline_reports_no_hosts_until_the_page_has_connected()
    {
        var page = await browser.Open(_cluster.Link);
        await page.RouteAsync("**/v1/events*", route => route.AbortAsync());
        await page.ReloadAsync();

        await page.FillAsync("#search", "web");

        await Expect(page.Locator("#levels")).ToContainTextAsync("All 0");
        await Expect(page.Locator("#headline")).ToHaveTextAsync("Connecting to ipvland.");
    }

    [BrowserFact]
    public async Task Host_that_waits_for_its_cluster_is_not_called_the_only_host()
    {
        var alone = new SyntheticCluster(hosts: 1, endpoints: 1);
        await alone.InitializeAsync();
        try
        {
            var headline = (await browser.Open(alone.Link)).Locator("#headline");
            await Expect(headline).ToHaveTextAsync("h1 is the only host.");

            alone.Disconnect("this host is waiting to rejoin its cluster");

            await Expect(headline).ToHaveTextAsync("h1 is not connected to its cluster.");
        }
        finally
        {
            await alone.DisposeAsync();
        }
    }

    [BrowserFact]
    public async Task Large_subnet_with_six_containers_looks_empty_and_each_host_has_its_own_colour()
    {
        _cluster.SetContainers(2, "a", "b", "c");
        _cluster.SetContainers(4, "d", "e");
        var page = await browser.Open(_cluster.Link);
        var card = page.Locator(".card", new() { HasTextString = "net-0" });
        await Expect(card.Locator(".usage")).ToHaveTextAsync("6 of 65,533 addresses in use (<0.1 %)");
        Assert.Equal(6.0 / 65_533, await card.Locator("meter").EvaluateAsync<double>("meter => meter.value"), 6);

        // The eight blocks span the canvas. Each has its host's colour at the top and its fill beneath the name.
        await Expect(card.Locator("canvas")).Not.ToHaveJSPropertyAsync("width", 300);
        var colours = await ReadRow(card, y: 2);
        var perHost = Enumerable.Range(0, Hosts).Select(n => colours[(2 * n + 1) * colours.Length / (2 * Hosts)]);
        Assert.Equal(Hosts, perHost.Where(colour => colour != 0).Distinct().Count());
        var fill = await ReadRow(card, y: 6);
        Assert.InRange(fill.Count(colour => colour != 0), 1, fill.Length / 10);
    }

    /// <summary>Returns one row of a card's canvas as RGB values, which are 0 where nothing is drawn.</summary>
    private static Task<int[]> ReadRow(ILocator card, int y) =>
        card.Locator("canvas")
            .EvaluateAsync<int[]>(
                """
                (canvas, y) => {
                  const { data } = canvas.getContext('2d').getImageData(0, y, canvas.width, 1);
                  return [...new Uint32Array(data.buffer)].map((pixel) => pixel & 0xffffff);
                }
                """,
                y
            );
}
