using System.Net;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>Tests a running node's web page in a browser.</summary>
[Collection(BrowserCollection.Name)]
public sealed class NodePageTests(Browser browser) : IAsyncLifetime
{
    private static readonly (string, string)[] L3 = [("parent", "eth0"), ("ipvlan_mode", "l3")];
    private readonly TestHost _host = new();
    private readonly WebListener _listener = new();
    private TestNode _node = null!;

    public Task InitializeAsync() => Start();

    public async Task DisposeAsync()
    {
        await _listener.DisposeAsync();
        await _host.DisposeAsync();
    }

    [BrowserFact]
    public async Task Page_shows_new_networks_and_endpoints_without_a_reload()
    {
        var page = await browser.Open(_listener.Link);
        await Expect(page.Locator("#tab-endpoints b")).ToHaveTextAsync("0");
        await Expect(page.Locator("#first-network")).ToBeVisibleAsync();
        await Expect(page.Locator("#no-networks")).ToBeHiddenAsync();

        await _node.Create("web", "10.1.0.0/24", L3);
        var endpoint = await _node.Join("web", _host.Container("c1"));

        await Expect(page.Locator("#networks h3")).ToContainTextAsync("web");
        await Expect(page.Locator("#reach [role=columnheader]").Nth(2)).ToHaveTextAsync("web");
        await Expect(page.Locator("#list [role=row]").Last)
            .ToContainTextAsync(endpoint.Addresses[0].Address.ToString());
        await page.ClickAsync("#tab-changes");
        await Expect(page.Locator("#list")).ToContainTextAsync("endpoint c1");
        await Expect(page.Locator("#first-network")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Search_finds_an_ID_only_by_its_start()
    {
        await _node.Create("lan", "10.1.0.0/24", L3);
        var id = (await _node.Join("lan", _host.Container("c1"))).Network.Value;
        var page = await browser.Open(_listener.Link);

        await page.FillAsync("#search", id[6..16]);
        await Expect(page.Locator("#no-networks")).ToBeVisibleAsync();
        await page.FillAsync("#search", id[..6]);
        await Expect(page.Locator("#networks h3")).ToContainTextAsync("lan");
    }

    [BrowserFact]
    public async Task Policy_tabs_list_the_rules_and_the_denials()
    {
        await _node.Create("shop", "10.1.0.0/24", [.. L3, ("policy", "closed")]);
        var address = (await _node.Join("shop", _host.Container("db"))).Addresses[0].Address;
        await _node.AssertSuccess<Domain.Listings.RuleChanges>(
            new ChangePolicyCommand([new("any", "shop/db", ["443"])], [])
        );
        _host.Filters.Denials = [new(address.Offset(9), address, new(6, 22, 22), IsAudit: false, 3, TimeSpan.Zero)];
        var page = await browser.Open(_listener.Link);

        await page.ClickAsync("#tab-rules");
        await Expect(page.Locator("#list [role=row]").Last).ToContainTextAsync("443/tcp");
        await page.ClickAsync("#tab-denials");
        await Expect(page.Locator("#list [role=row]").Last).ToContainTextAsync("shop/db22/tcpdenied");
    }

    [BrowserFact]
    public async Task Time_control_lists_a_removed_endpoint_and_explains_an_invalid_time()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        var endpoint = await _node.Join("web", _host.Container("c1"));
        var then = DateTime.Now.AddSeconds(1);
        await Eventually.True(() => DateTime.Now > then, "the chosen second has begun");
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));

        // The test node has no cluster that would name the registry's host.
        _node.Context.ReadModels.Writers.Cluster.Current = new(
            [new(_node.Context.Host, "h1:1", "Up", true, true, true)],
            "h1:1"
        );
        var page = await browser.Open(_listener.Link);

        await Choose(then);
        await Expect(page.Locator("#past-networks [role=row]").Last).ToHaveTextAsync("webl310.1.0.0/241");
        await Expect(page.Locator("#past-endpoints [role=row]").Last)
            .ToHaveTextAsync($"c1h1web{endpoint.Addresses[0]}joinedremoved");
        await Expect(page.Locator("#past-note")).ToBeEmptyAsync();
        await page.ScreenshotAsync(
            new() { Path = Path.Combine(Browser.ScreenshotDirectory, "past.png"), FullPage = true }
        );
        await page.FillAsync("#search", "other");
        await Expect(page.Locator("#past-endpoints")).ToBeHiddenAsync();
        await Choose(then.AddDays(1));
        await Expect(page.Locator("#past-note")).ToContainTextAsync("Specify a past time.");
        await Expect(page.Locator("#past")).ToBeHiddenAsync();

        // The browser rejects a value that ends in zero seconds unless they are omitted.
        Task Choose(DateTime time) => page.FillAsync("#past-time", $"{time:s}"[..(time.Second == 0 ? 16 : 19)]);
    }

    [BrowserFact]
    public async Task Utilisation_counts_only_the_addresses_that_can_be_allocated()
    {
        var create = TestNode.BuildCreate("web", "10.1.0.0/16", L3);
        var request = create.Request with { Ranges = ["10.1.0.0/29"], AuxAddresses = [new("nas", "10.1.0.7")] };
        await _node.AssertSuccess<NetworkReply>(create with { Request = request });
        var page = await browser.Open(_listener.Link);
        foreach (var name in new[] { "c1", "c2", "c3", "c4" })
            await _node.Join("web", _host.Container(name));

        await Expect(page.Locator(".usage")).ToHaveTextAsync("4 of 5 addresses of 10.1.0.0/29 in use (80 %)");
    }

    [BrowserFact]
    public async Task Journal_view_shows_the_endpoint_state_at_each_event()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(_listener.Link);
        await page.Locator("#list [role=rowheader]").First.ClickAsync();

        await Expect(page.Locator("#detail-title")).ToHaveTextAsync("c1");
        await Expect(page.Locator("#at-what")).ToContainTextAsync("After event 2 of 2: EndpointJoined");
        await Expect(page.Locator(".state .is-changed", new() { HasTextString = "/run/netns/c1" })).ToHaveCountAsync(1);
        await page.GetByLabel("Previous event").ClickAsync();
        await Expect(page.Locator("#at-what")).ToContainTextAsync("After event 1 of 2: EndpointCreated");
        await Expect(page.Locator(".state", new() { HasTextString = "/run/netns/c1" })).ToHaveCountAsync(0);
        await page.Locator("#at").PressAsync("Home");
        await Expect(page.Locator("#at-what")).ToContainTextAsync("initial state");
        await page.ScreenshotAsync(new() { Path = Path.Combine(Browser.ScreenshotDirectory, "journal.png") });
    }

    [BrowserFact]
    public async Task Journal_view_reports_that_earlier_events_were_compacted()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(_listener.Link);
        await page.Locator("#networks h3").GetByText("web").ClickAsync();
        await page.Locator(".chip", new() { HasTextString = "on this host" }).ClickAsync();
        await Expect(page.Locator("#at-what")).ToContainTextAsync("AddressAllocated");

        await new JournalRetention(_node.DaemonNode, _host.Journal).Compact(
            TimeSpan.Zero,
            "test",
            CancellationToken.None
        );
        await page.GetByLabel("Previous event").ClickAsync();

        await Expect(page.GetByText("were deleted by journal compaction")).ToBeVisibleAsync();
        await Expect(page.Locator("#at-what")).ToContainTextAsync("NetworkBaseline");
    }

    [BrowserFact]
    public async Task Page_reports_a_lost_connection_and_catches_up_after_reconnecting()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(_listener.Link);
        await Expect(page.Locator("#tab-endpoints b")).ToHaveTextAsync("1");

        await _listener.Close();
        await Expect(page.Locator("#connection")).ToContainTextAsync("disconnected since");
        await Expect(page.Locator("#tab-endpoints b")).ToHaveTextAsync("1");
        await Start();
        await _node.Join("web", _host.Container("c2"));

        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");
        await Expect(page.Locator("#tab-endpoints b")).ToHaveTextAsync("2");
    }

    [BrowserFact]
    public async Task Page_without_the_current_key_names_the_command_that_prints_a_link()
    {
        var page = await browser.Open(_listener.Link);
        Assert.Equal(_listener.Address.ToString(), page.Url);
        await _listener.Close();
        _listener.Key = "restarted";
        await Start();

        await page.ReloadAsync();
        await Expect(page.Locator("#locked")).ToBeVisibleAsync();
        await Expect(page.Locator("#locked code")).ToHaveTextAsync("ipvlanctl page");
        await page.GotoAsync(_listener.Link.ToString());

        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");
        await Expect(page.Locator("#locked")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Page_loads_only_same_origin_resources_and_supports_ETag_caching()
    {
        var page = await browser.Open(_listener.Link);
        var requestedUrls = new List<string>();
        page.Request += (_, request) => requestedUrls.Add(request.Url);
        await page.ReloadAsync();
        await page.WaitForSelectorAsync("body.is-drawn");
        Assert.True(requestedUrls.Count > 10);
        Assert.All(requestedUrls, url =>
            Assert.StartsWith(_listener.Address.ToString(), url, StringComparison.Ordinal)
        );

        using var http = new HttpClient { BaseAddress = _listener.Address };
        using var first = await http.GetAsync("/");
        Assert.Contains(
            "default-src 'none'",
            first.Headers.GetValues("Content-Security-Policy").Single(),
            StringComparison.Ordinal
        );
        using var conditionalRequest = new HttpRequestMessage(HttpMethod.Get, "/");
        conditionalRequest.Headers.IfNoneMatch.Add(first.Headers.ETag!);
        Assert.Equal(HttpStatusCode.NotModified, (await http.SendAsync(conditionalRequest)).StatusCode);
        Assert.Equal(
            HttpStatusCode.NotFound,
            (await http.GetAsync($"/page/nothing.js?key={_listener.Key}")).StatusCode
        );
    }

    /// <summary>
    /// Tests the DOM functions <c>el</c> and <c>setText</c>, through which the page displays all text.
    /// </summary>
    [BrowserFact]
    public async Task Bidirectional_control_characters_are_replaced_in_displayed_text()
    {
        var page = await browser.Open(_listener.Link);
        var html = await page.EvaluateAsync<string>(
            """
            async () => {
              const { el, setText } = await import('/page/dom.js');
              const [made, set] = [el('p', { title: 'a\u202Eb' }, 'c\u2066d'), el('p')];
              setText(set, 'e\u202Df');
              return made.outerHTML + set.outerHTML;
            }
            """
        );
        Assert.Equal("<p title=\"a?b\">c?d</p><p>e?f</p>", html);
    }

    [BrowserFact]
    public async Task Selected_colour_scheme_persists_across_reloads()
    {
        var page = await browser.Open(_listener.Link);
        var light = await GetBackgroundColour(page);
        await page.SelectOptionAsync("#theme", "dark");
        Assert.NotEqual(light, await GetBackgroundColour(page));
        await page.ReloadAsync();
        Assert.Equal("dark", await page.Locator("html").GetAttributeAsync("data-theme"));
    }

    private static Task<string> GetBackgroundColour(IPage page) =>
        page.EvaluateAsync<string>("getComputedStyle(document.documentElement).backgroundColor");

    private async Task Start()
    {
        _node = await _host.Start();
        await _listener.Open(
            new Node(_node.System, _node.Context, _node.Commands, _node.View.Host.Incarnation),
            Path.GetDirectoryName(_host.Journal)!
        );
    }
}
