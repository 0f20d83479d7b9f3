using System.Globalization;
using System.Text.RegularExpressions;
using Deque.AxeCore.Playwright;
using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests the web page with 200 hosts and 5,000 endpoints, including examples of each failure state.</summary>
[Collection(BrowserCollection.Name)]
public sealed class BigPageTests(Browser browser, SyntheticCluster cluster) : IClassFixture<SyntheticCluster>
{
    private const int MaxElements = 6000;

    private static readonly (string Host, string Why)[] Reasons =
    [
        ("h2", "reachable"),
        ("h3", "unreachable — withdrawn: its next hop is down (10.0.0.3 on eth0)"),
        ("h4", "uncertain — suspect"),
        ("h5", "uncertain — stale"),
        ("h6", "unreachable — rejected: the next hop is not on-link"),
        ("h7", "unreachable — conflict: the kernel has another route for this prefix"),
        ("h8", "unreachable — missing in the kernel"),
        ("h9", "no routes"),
    ];

    [BrowserFact]
    public async Task Page_shows_a_large_cluster_with_a_bounded_number_of_DOM_elements()
    {
        var page = await browser.Open(cluster.Link);
        await Expect(page.Locator("#headline"))
            .ToContainTextAsync("h1 reaches 191 of 197 hosts that advertise routes; 2 uncertain.");
        await Expect(page.Locator("#headline"))
            .ToHaveTextAsync(new Regex(@"^h\d+, h\d+ and \d+ others are unreachable"));
        await Expect(page.Locator("#tab-endpoints b")).ToHaveTextAsync("5,000");
        Assert.Equal(
            (SyntheticCluster.Hosts + 1).ToString(CultureInfo.InvariantCulture),
            await page.Locator("#reach").GetAttributeAsync("aria-rowcount")
        );
        Assert.InRange(await page.Locator("*").CountAsync(), 500, MaxElements);

        await page.Locator("#list").EvaluateAsync("list => { list.scrollTop = list.scrollHeight; }");
        await Expect(page.Locator("#list")).ToContainTextAsync("c4999");
        for (var turn = 0; turn < 10; turn++)
        {
            cluster.SetDead(20, turn % 2 == 0);
            await Expect(page.Locator("#headline"))
                .ToContainTextAsync(turn % 2 == 0 ? "4 others are unreachable" : "3 others are unreachable");
        }

        Console.Out.WriteLine(
            await page.EvaluateAsync<string>(
                """
                () => {
                  const draws = performance.getEntriesByName('picture').map((m) => m.duration);
                  const changes = draws.slice(-10).sort((a, b) => a - b);
                  return `  first render after ${performance.getEntriesByName('first')[0].startTime.toFixed(0)} ms, of which ${draws[1].toFixed(0)} ms drawing; per update: median ${changes[5].toFixed(1)} ms, worst ${changes[9].toFixed(1)} ms; ${document.querySelectorAll('*').length} elements`;
                }
                """
            )
        );
    }

    [BrowserFact]
    public async Task Selecting_a_host_by_keyboard_shows_whether_it_is_reachable_and_why()
    {
        var page = await browser.Open(cluster.Link);
        foreach (var (host, reason) in Reasons)
        {
            await page.Keyboard.PressAsync("/");
            await page.Keyboard.PressAsync("Control+A");
            await page.Keyboard.TypeAsync(host);
            await Expect(page.Locator("#reach [role=rowheader]").First).ToContainTextAsync(host);
            await page.Locator("#reach").FocusAsync();
            await SelectHostCell(page, host);
            Assert.Contains($"{host} in net-0: {reason}", await GetText(page, "#why"), StringComparison.Ordinal);
            var active = await page.Locator("#reach").GetAttributeAsync("aria-activedescendant");
            Assert.Contains(reason.Split(' ')[0], await GetText(page, $"[id='{active}']"), StringComparison.Ordinal);
        }

        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#detail-title")).ToHaveTextAsync("h9 in net-0");
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.Locator("#detail")).ToBeHiddenAsync();
        Assert.Equal("reach", await page.EvaluateAsync<string>("document.activeElement.id"));
    }

    [BrowserFact]
    public async Task Searching_for_an_address_finds_its_block_and_host()
    {
        var page = await browser.Open(cluster.Link);
        await page.FillAsync("#search", "10.1.1.200"); // In h8's block, 10.1.1.192/26.
        await Expect(page.Locator("#answer"))
            .ToContainTextAsync("is in 10.1.1.192/26, a block owned by h8 in network net-0: unreachable — missing");
        await Expect(page.Locator("#tab-blocks b")).ToHaveTextAsync("1");
        await Expect(page.Locator("#reach [role=rowheader]")).ToHaveCountAsync(1);
        await Expect(page.Locator("#reach [role=rowheader]")).ToContainTextAsync("h8");
    }

    [BrowserFact]
    public async Task Page_explains_where_to_view_the_journal_of_another_host()
    {
        var page = await browser.Open(cluster.Link);
        await page.GotoAsync($"{cluster.Address}#/host/10.0.0.8:4053");
        await Expect(page.Locator("#detail-body")).ToContainTextAsync("To see the journal of h8, open");
        await Expect(page.Locator("#detail-body")).ToContainTextAsync("ssh -L");
    }

    [BrowserFact]
    public async Task HTML_in_a_host_name_is_rendered_as_text()
    {
        cluster.Rename(12, SyntheticCluster.XssPayload);
        try
        {
            await AssertHostNameIsEscaped();
        }
        finally
        {
            cluster.Rename(12, "h12");
        }
    }

    private async Task AssertHostNameIsEscaped()
    {
        var page = await browser.Open(cluster.Link);
        var (dialogs, scripts) = (0, await page.Locator("script").CountAsync());
        page.Dialog += (_, dialog) =>
        {
            dialogs++;
            _ = dialog.DismissAsync();
        };
        await page.FillAsync("#search", "onerror");
        await Expect(page.Locator("#reach [role=rowheader]")).ToHaveCountAsync(1);
        await Expect(page.Locator("#reach [role=rowheader]")).ToContainTextAsync(SyntheticCluster.XssPayload);
        await page.Locator("#reach [role=rowheader]").ClickAsync();
        await Expect(page.Locator("#detail-title")).ToHaveTextAsync(SyntheticCluster.XssPayload);
        Assert.Equal(
            (0, scripts, 0),
            (dialogs, await page.Locator("script").CountAsync(), await page.Locator("img").CountAsync())
        );
    }

    [BrowserFact]
    [Trait("run", "full")]
    public async Task Rapid_status_changes_cause_at_most_two_screen_reader_announcements()
    {
        var page = await browser.Open(cluster.Link);
        await Expect(page.Locator("#live")).ToContainTextAsync("3 others are unreachable");
        await page.EvaluateAsync(
            "() => { window.heard = []; new MutationObserver(() => "
                + "heard.push(document.getElementById('live').textContent)).observe(document.getElementById('live'), "
                + "{ childList: true }); }"
        );
        foreach (var host in Enumerable.Range(30, 5))
            cluster.SetDead(host, true);
        await Expect(page.Locator("#headline")).ToContainTextAsync("8 others are unreachable");
        foreach (var host in Enumerable.Range(31, 4))
            cluster.SetDead(host, false);
        await Expect(page.Locator("#live")).ToContainTextAsync("4 others are unreachable");
        cluster.SetDead(30, false);
        Assert.InRange(await page.EvaluateAsync<int>("heard.length"), 1, 2);
    }

    [BrowserTheory]
    [InlineData(ColorScheme.Light)]
    [InlineData(ColorScheme.Dark)]
    public async Task Axe_reports_no_accessibility_violations_in_either_colour_scheme(ColorScheme scheme)
    {
        var page = await browser.Open(cluster.Link, scheme, bypassCsp: true);
        await page.ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, $"big-{scheme}.png") });
        await page.FillAsync("#search", "h7"); // Filter the page, because axe takes a minute to scan all of it.
        await page.Locator("#problems summary").ClickAsync();
        await page.Locator(".legend summary").ClickAsync();
        await page.ClickAsync("#tab-routes");
        await page.Locator("#reach [role=rowheader]").First.ClickAsync();
        await Expect(page.Locator("#detail-title")).ToHaveTextAsync("h7");
        await AssertNoAxeViolations(page);
    }

    [BrowserTheory]
    [InlineData(ColorScheme.Light)]
    [InlineData(ColorScheme.Dark)]
    public async Task Small_cluster_shows_reachability_as_text_without_the_map(ColorScheme scheme)
    {
        var small = new SyntheticCluster(hosts: 11, endpoints: 60);
        foreach (var host in Enumerable.Range(2, 10))
            small.SetContainers(host, [.. Enumerable.Range(0, host * 17 % 60).Select(n => $"web-{host}-{n}")]);
        await small.InitializeAsync();
        try
        {
            var page = await browser.Open(small.Link, scheme);
            await Expect(page.Locator("#map")).ToBeHiddenAsync();
            await Expect(page.Locator("#reach [role=row]", new() { HasTextString = "h3" }).First)
                .ToContainTextAsync("withdrawn");
            await Expect(page.Locator("#list-note")).ToContainTextAsync("h3 is unreachable");
            await page.ScreenshotAsync(
                new() { Path = Path.Combine(Browser.ScreenshotDirectory, $"small-{scheme}.png") }
            );
        }
        finally
        {
            await small.DisposeAsync();
        }
    }

    /// <summary>Uses the arrow keys to select the host's row and the first multi-host network.</summary>
    private static async Task SelectHostCell(IPage page, string host)
    {
        await page.Keyboard.PressAsync("Control+Home");
        for (
            var row = 0;
            await GetText(page, "#why") is var text && !text.StartsWith($"{host} at ", StringComparison.Ordinal);
            row++
        )
        {
            Assert.True(row < SyntheticCluster.Hosts, text);
            await page.Keyboard.PressAsync("ArrowDown");
        }

        foreach (var _ in new[] { "member", "alone", "net-0" })
            await page.Keyboard.PressAsync("ArrowRight");
    }

    private static async Task AssertNoAxeViolations(IPage page)
    {
        var result = await page.RunAxe();
        Assert.True(
            result.Violations.Length == 0,
            string.Join(
                "\n",
                result.Violations.Select(v =>
                    $"{v.Id}: {v.Help}: {string.Join(" | ", v.Nodes.Take(3).Select(n => n.Html))}"
                )
            )
        );
    }

    private static async Task<string> GetText(IPage page, string selector) =>
        await page.Locator(selector).TextContentAsync() ?? "";
}
