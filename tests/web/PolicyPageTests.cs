using Deque.AxeCore.Playwright;
using IpvlanActors.Daemon;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests how the page shows a closed network, its rules and its denials, also on a phone.</summary>
[Collection(BrowserCollection.Name)]
public sealed class PolicyPageTests(Browser browser) : IAsyncLifetime
{
    private static readonly (string, string)[] L3 = [("parent", "eth0"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private readonly WebListener _listener = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _listener.Open(
            new Node(_node.System, _node.Context, _node.Commands, _node.View.Host.Incarnation),
            Path.GetDirectoryName(_host.Journal)!
        );
        await _node.Create("shop", "10.1.0.0/24", [.. L3, ("policy", "closed")]);
        await _node.Create("tools", "10.2.0.0/24", L3);
        var (web, db) = (await Join("shop", "web"), await Join("shop", "db"));
        var (cache, backup) = (await Join("shop", "cache"), await Join("tools", "backup"));
        await Allow(new("any@outside", "shop/web", ["443"]));
        await Allow(new("shop/web", "shop/db", ["5432"]));
        await Allow(new("shop", "any@internet", ["443"]));
        _host.Filters.Denials =
        [
            new(web, cache, new(6, 6379, 6379), IsAudit: false, 12, TimeSpan.Zero),
            new(backup, db, new(6, 5432, 5432), IsAudit: false, 3, TimeSpan.Zero),
        ];

        async Task<Domain.Addressing.Ip> Join(string network, string name) =>
            (await _node.Join(network, _host.Container(name))).Addresses[0].Address;
    }

    public async Task DisposeAsync()
    {
        await _listener.DisposeAsync();
        await _host.DisposeAsync();
    }

    [BrowserFact]
    public async Task Map_shows_a_denied_connection_as_allowed_after_the_suggested_rule_is_added()
    {
        var page = await browser.Open(_listener.Link, bypassCsp: true);
        await Expect(page.Locator(".card:has(.is-protected) h3")).ToHaveTextAsync(["shop l3 on eth0 closed"]);
        await page.ClickAsync("#tab-connections");
        await Expect(page.Locator(".connections .is-allowed")).ToHaveCountAsync(3);
        await Expect(page.Locator(".connections .is-denied")).ToHaveCountAsync(2);
        await page.Locator("#connections > div")
            .ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, "connections.png") });
        Assert.Empty((await page.Locator("#connections").RunAxe()).Violations.Select(v => v.Help));

        var command = await page.Locator(".remedies code", new() { HasTextString = "cache" }).TextContentAsync();
        Assert.Equal("ipvlanctl policy allow shop/web shop/cache 6379/tcp", command);
        await Allow(new("shop/web", "shop/cache", ["6379/tcp"]));

        await Expect(page.Locator(".connections .is-allowed")).ToHaveCountAsync(4);
        await Expect(page.Locator(".connections .is-denied")).ToHaveCountAsync(1);
    }

    [BrowserFact]
    public async Task Map_draws_sixty_connections_with_denials_first_and_the_search_selects_others()
    {
        var rules = Enumerable
            .Range(0, 60)
            .Select(n => new Domain.Policy.RuleRequest($"shop/job{n}", "shop/db", ["80"]));
        await _node.AssertSuccess<RuleChanges>(new ChangePolicyCommand([.. rules], []));
        var page = await browser.Open(_listener.Link);
        await page.ClickAsync("#tab-connections");

        await Expect(page.Locator(".connections .is-denied")).ToHaveCountAsync(2);
        await Expect(page.Locator(".connections .is-allowed")).ToHaveCountAsync(58);
        await Expect(page.Locator("#connections .note")).ToContainTextAsync("5 more are not drawn");

        await page.FillAsync("#search", "shop/job");
        await Expect(page.Locator(".connections .is-allowed")).ToHaveCountAsync(60);
    }

    [BrowserFact]
    public async Task Phone_shows_addresses_and_states_in_full_without_scrolling_sideways()
    {
        var page = await browser.Open(_listener.Link);
        await page.SetViewportSizeAsync(360, 740);
        await Expect(page.Locator("#list.is-stacked .grid-row")).ToHaveCountAsync(4);
        foreach (var tab in (string[])["endpoints", "blocks", "denials", "connections"])
        {
            await page.ClickAsync($"#tab-{tab}");
            await Expect(page.Locator("#list .grid-row, .connections .end").First).ToBeVisibleAsync();
            await Screenshot(page, $"phone-{tab}.png");
            Assert.Empty(await Browser.FindClippedTexts(page, "#list .grid-row .cell-text, .end span, .remedies code"));
            Assert.Equal(360, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
    }

    private static Task<byte[]> Screenshot(IPage page, string name) =>
        page.ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, name), FullPage = true });

    private Task<RuleChanges> Allow(Domain.Policy.RuleRequest rule) =>
        _node.AssertSuccess<RuleChanges>(new ChangePolicyCommand([rule], []));
}
