using Deque.AxeCore.Playwright;
using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests the page with 200 hosts and 5,000 endpoints, including examples of each failure state.</summary>
[Collection(BrowserCollection.Name)]
public sealed class BigPageTests(Browser browser, SyntheticCluster cluster) : IClassFixture<SyntheticCluster>
{
    private const int MaxElements = 2000;

    [BrowserFact]
    public async Task Large_cluster_is_limited_to_a_few_rows_with_its_problems_first()
    {
        var page = await browser.Open(cluster.Link);
        var rows = page.Locator("#containers .row");

        await Expect(page.Locator("#headline")).ToHaveTextAsync("5,000 containers on 200 hosts. h3 and h4 are down.");
        await Expect(rows.First).ToContainTextAsync("degradedparent eth0 is down");
        await Expect(page.Locator("#containers .more")).ToContainTextAsync("Showing 30 of 5,000.");
        Assert.InRange(await page.Locator("*").CountAsync(), 500, MaxElements);
        await page.Locator("#containers .more a").ClickAsync();
        await Expect(rows).ToHaveCountAsync(150);
        await page.FillAsync("#search", "c77");
        await Expect(rows).ToHaveCountAsync(11);
        await Expect(rows.First).ToContainTextAsync("failedits namespace no longer exists");
    }

    [BrowserFact]
    public async Task Hosts_with_problems_come_first_with_the_cause()
    {
        var page = await browser.Open(cluster.Link);

        await Expect(page.Locator("#hosts .row:nth-child(-n+7) .status"))
            .ToContainTextAsync([
                "downneither its daemon nor its kernel responds at 10.0.0.3 on eth0",
                "upunreachable from h1 in net-",
                "conflicts with an existing route",
                "the route is missing in the kernel",
                "uses a copy of the data directory of 10.0.0.11:4053",
                "downunreachable since",
                "its routes are kept",
            ]);
        await page.Locator("#hosts .name > a").Nth(1).ClickAsync();
        await page.ClickAsync("#routes summary");
        await Expect(page.Locator("#routes .row").First).ToContainTextAsync("rejectedthe next hop is not on-link");
    }

    [BrowserFact]
    public async Task Search_for_an_unused_address_names_its_block_and_host()
    {
        var page = await browser.Open(cluster.Link);

        await page.FillAsync("#search", "10.1.1.200");

        await Expect(page.Locator("#list"))
            .ToContainTextAsync("No container has 10.1.1.200. It is in block 10.1.1.192/26 of h8 in net-0.");
    }

    [BrowserFact]
    public async Task HTML_in_a_host_name_is_rendered_as_text()
    {
        cluster.Rename(12, SyntheticCluster.XssPayload);
        var page = await browser.Open(cluster.Link);

        await page.FillAsync("#search", "onerror");
        await Expect(page.Locator("#hosts .name > a")).ToHaveTextAsync([SyntheticCluster.XssPayload]);
        await page.ClickAsync("#hosts .name > a");

        await Expect(page.Locator("#detail h2")).ToHaveTextAsync(SyntheticCluster.XssPayload);
        await Expect(page.Locator("body :is(script, img)")).ToHaveCountAsync(0);
    }

    [BrowserTheory]
    [InlineData(ColorScheme.Light)]
    [InlineData(ColorScheme.Dark)]
    public async Task Axe_reports_no_accessibility_violations_in_either_colour_scheme(ColorScheme scheme)
    {
        // Short lists keep the scan quick.
        var page = await browser.Open(new(cluster.Link, "#limit=3"), scheme, bypassCsp: true);
        await page.ClickAsync("#problems summary");
        await AssertNoViolations();
        await page.Locator("#hosts .name > a").First.ClickAsync();
        await page.ClickAsync("#routes summary");
        await AssertNoViolations();

        async Task AssertNoViolations() =>
            Assert.Empty((await page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));
    }
}
