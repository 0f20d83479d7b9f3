using System.Net;
using IpvlanActors.Daemon;
using IpvlanActors.Daemon.Journal;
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
    public async Task Container_in_two_networks_has_one_row()
    {
        await _node.Create("front", "10.1.0.0/24", L3);
        await _node.Create("back", "10.2.0.0/24", L3);
        var page = await browser.Open(_listener.Link);
        await Expect(page.Locator("#first-steps")).ToContainTextAsync("endpoint join");
        var sandbox = _host.Container("c1");

        await _node.Join("front", sandbox, "c1", "10.1.0.5");
        await _node.AssertSuccess<EndpointReply>(
            TestNode.BuildJoin("back", sandbox, "c1", "10.2.0.5") with
            {
                Interface = "eth1",
            }
        );

        await Expect(page.Locator("#containers .row")).ToContainTextAsync(["10.2.0.5back10.1.0.5front"]);
    }

    [BrowserFact]
    public async Task Search_finds_an_ID_only_by_its_start_and_digits_anywhere_in_a_name()
    {
        await _node.Create("lan", "10.1.0.0/24", L3);
        var id = (await _node.Join("lan", _host.Container("job-202701081200"))).Endpoint.Value;
        var page = await browser.Open(_listener.Link);
        foreach (var (text, count) in new[] { (id[6..16], 0), (id[..6], 1), ("nothing", 0), ("0108", 1) })
        {
            await page.FillAsync("#search", text);
            await Expect(page.Locator("#containers .row")).ToHaveCountAsync(count);
        }
    }

    [BrowserFact]
    public async Task Link_keeps_a_search_that_was_typed_just_before()
    {
        var page = await browser.Open(new(_listener.Link, "#search=old"));
        await Expect(page.Locator("#tabs a")).ToHaveCountAsync(4);

        await page.EvaluateAsync(
            """
            () => {
              document.querySelector('#search').value = 'new';
              document.querySelector('#search').dispatchEvent(new Event('input'));
              document.querySelectorAll('#tabs a')[1].click();
            }
            """
        );

        Assert.Equal("#tab=networks&search=new", await page.EvaluateAsync<string>("location.hash"));
    }

    [BrowserFact]
    public async Task Search_finds_a_macvlan_container_by_its_MAC_address()
    {
        await _node.Create("lan", "10.1.0.0/24", ("parent", "eth0"), ("link", "macvlan"));
        await _node.Join("lan", _host.Container("c1"));
        var mac = (await _node.Join("lan", _host.Container("c2"))).Spec.Mac!;

        var page = await browser.Open(new(_listener.Link, $"#search={mac.Replace(':', '-')}"));

        await Expect(page.Locator("#containers .row .name")).ToHaveTextAsync(["c2"]);
    }

    [BrowserTheory]
    [InlineData("/page/view")]
    [InlineData("/page/changes")]
    public async Task Rows_of_the_page_need_its_key(string path)
    {
        using var http = new HttpClient { BaseAddress = _listener.Address };

        Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(path)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync($"{path}?key={_listener.Key}")).StatusCode);
    }

    [BrowserFact]
    public async Task Time_in_the_future_is_explained()
    {
        var page = await browser.Open(_listener.Link);

        await page.FillAsync("#past-time", "2999-01-01T12:00");

        await Expect(page.Locator("#list")).ToContainTextAsync("Specify a past time.");
    }

    [BrowserFact]
    public async Task Failed_request_is_not_shown_as_an_empty_journal()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(_listener.Link);
        await page.RouteAsync("**/v1/journal/**", route => route.AbortAsync());

        await page.ClickAsync("#containers .name > a");
        await page.ClickAsync("#journal-box summary");

        await Expect(page.Locator("#journal")).ToContainTextAsync("Failed to load the journal.");
    }

    [BrowserFact]
    public async Task Utilisation_counts_only_the_addresses_that_can_be_allocated()
    {
        var create = TestNode.BuildCreate("web", "10.1.0.0/16", L3);
        var request = create.Request with { Ranges = ["10.1.0.0/29"], AuxAddresses = [new("nas", "10.1.0.7")] };
        await _node.AssertSuccess<NetworkReply>(create with { Request = request });
        var page = await browser.Open(new(_listener.Link, "#tab=networks"));
        foreach (var name in new[] { "c1", "c2", "c3", "c4" })
            await _node.Join("web", _host.Container(name));

        await Expect(page.Locator(".subnet .small")).ToHaveTextAsync("4 of 5 addresses in use (10.1.0.0/29)");
    }

    [BrowserFact]
    public async Task Journal_view_shows_the_endpoint_state_at_each_event()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(_listener.Link);
        await page.ClickAsync("#containers .name > a");
        await page.ClickAsync("#journal-box summary");

        await Expect(page.Locator("#detail h2")).ToHaveTextAsync("c1");
        await Expect(page.Locator("#at-what")).ToContainTextAsync("After event 2 of 2: EndpointJoined");
        await Expect(page.Locator(".state .is-changed", new() { HasTextString = "/run/netns/c1" })).ToHaveCountAsync(1);
        await page.GetByLabel("Previous event").ClickAsync();
        await Expect(page.Locator("#at-what")).ToContainTextAsync("After event 1 of 2: EndpointCreated");
        await Expect(page.Locator("table.state", new() { HasTextString = "/run/netns/c1" })).ToHaveCountAsync(0);
        await page.Locator("#at").PressAsync("Home");
        await Expect(page.Locator("#at-what")).ToContainTextAsync("initial state");
        await Browser.Screenshot(page, "journal");
    }

    [BrowserFact]
    public async Task Journal_view_reports_that_earlier_events_were_compacted()
    {
        await _node.Create("web", "10.1.0.0/24", L3);
        await _node.Join("web", _host.Container("c1"));
        var page = await browser.Open(new(_listener.Link, "#tab=networks"));
        await page.ClickAsync("#networks .name > a");
        await page.ClickAsync("#journal-box summary");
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
        await Expect(page.Locator("#containers .row")).ToHaveCountAsync(1);

        await _listener.Close();
        await Expect(page.Locator("#connection")).ToContainTextAsync("disconnected since");
        await Expect(page.Locator("#containers .row")).ToHaveCountAsync(1);
        await Start();
        await _node.Join("web", _host.Container("c2"));

        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");
        await Expect(page.Locator("#containers .row")).ToHaveCountAsync(2);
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
        await Expect(page.Locator("#lost")).ToBeVisibleAsync();
        await Expect(page.Locator("#lost code")).ToHaveTextAsync("ipvlanctl page");
        await page.GotoAsync(_listener.Link.ToString());

        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");
        await Expect(page.Locator("#lost")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Page_loads_only_same_origin_resources_and_supports_ETag_caching()
    {
        var page = await browser.Open(_listener.Link);
        var requestedUrls = new List<string>();
        page.Request += (_, request) => requestedUrls.Add(request.Url);
        await page.ReloadAsync();
        await page.WaitForSelectorAsync("#headline:not(:empty)");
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
    /// Tests the DOM functions <c>el</c> and <c>patch</c>, through which the page displays all text.
    /// </summary>
    [BrowserFact]
    public async Task Bidirectional_control_characters_are_replaced_in_displayed_text()
    {
        var page = await browser.Open(_listener.Link);
        var html = await page.EvaluateAsync<string>(
            """
            async () => {
              const { el, patch } = await import('/page/dom.js');
              const [made, set] = [el('p', { title: 'a\u202Eb' }, 'c\u2066d'), el('p')];
              patch(set, 'e\u202Df');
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
