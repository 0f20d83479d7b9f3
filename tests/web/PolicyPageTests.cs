using Deque.AxeCore.Playwright;
using IpvlanActors.Daemon;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Web.Support;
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
    public async Task Map_draws_denied_connections_and_leads_to_the_rule_that_allows_one()
    {
        var page = await browser.Open(_listener.Link, bypassCsp: true);
        await Expect(page.Locator(".map .is-denied")).ToHaveCountAsync(2);
        await page.SetViewportSizeAsync(760, 900);
        await page.Locator("#map > div:has(.maps)")
            .ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, "connections.png") });
        Assert.Empty((await page.Locator("#connections").RunAxe()).Violations.Select(v => v.Help));

        await page.GetByText("Suggested rules").ClickAsync();
        var denial = page.Locator("#denials .row", new() { HasTextString = "cache" });
        await Expect(denial.Locator(".command")).ToHaveTextAsync("ipvlanctl policy allow shop/web shop/cache 6379/tcp");
        await Expect(page.Locator("#rules .row")).ToHaveCountAsync(3);
        await page.SetViewportSizeAsync(360, 740);
        await Browser.Screenshot(page, "policy");
        await Browser.AssertNothingIsClipped(page);
        await Allow(new("shop/web", "shop/cache", ["6379/tcp"]));

        await Expect(denial).ToContainTextAsync("allowed by now");
        await Expect(page.Locator("#rules .row")).ToHaveCountAsync(4);
    }

    [BrowserFact]
    public async Task Map_draws_sixty_connections_and_the_search_selects_others()
    {
        var denial = _host.Filters.Denials[0];
        _host.Filters.Denials =
        [
            .. Enumerable.Range(1000, 65).Select(port => denial with { Port = new(6, (ushort)port, (ushort)port) }),
        ];
        var page = await browser.Open(_listener.Link);
        await Expect(page.Locator(".map .flow")).ToHaveCountAsync(60);
        await Expect(page.Locator("#map")).ToContainTextAsync("5 more are not drawn");

        await page.FillAsync("#search", "1064");

        await Expect(page.Locator(".map .flow")).ToHaveCountAsync(1);
    }

    [BrowserFact]
    public async Task Flows_are_not_requested_while_the_map_is_not_shown()
    {
        var page = await browser.Open(new(_listener.Link, "#tab=networks"));
        await Expect(page.Locator("#networks .badge")).ToHaveTextAsync(["closed"]);
        const string Count = "performance.getEntriesByName(`${location.origin}/v1/flows`).length";
        Assert.Equal(0, await page.EvaluateAsync<int>(Count));

        await page.Locator("#tabs").GetByText("Overview").ClickAsync();

        await Expect(page.Locator(".map").First).ToBeVisibleAsync();
        Assert.NotEqual(0, await page.EvaluateAsync<int>(Count));
    }

    private Task<RuleChanges> Allow(Domain.Policy.RuleRequest rule) =>
        _node.AssertSuccess<RuleChanges>(new ChangePolicyCommand([rule], []));
}
