using System.Globalization;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Web.Support;
using Microsoft.Playwright;
using Xunit;
using static Microsoft.Playwright.Assertions;

namespace IpvlanActors.Tests.Web;

/// <summary>
/// Tests the page of a real cluster with NAT and published ports. Each test also passes alone, but together they need
/// this order: the first one has no cluster yet, and the last two break it.
/// </summary>
[Collection(BrowserCollection.Name)]
[TestCaseOrderer("IpvlanActors.Tests.Web.Support.DeclarationOrder", "IpvlanActors.Tests.Web")]
public sealed class RealClusterTests(Browser browser, RealCluster cluster) : IClassFixture<RealCluster>
{
    private const string Names = "#containers .row .name > a";

    [RealClusterFact]
    public async Task Commands_on_the_empty_page_start_a_container()
    {
        var page = await browser.Open(cluster.Link);
        var commands = await page.Locator("#first-steps .command").InnerTextAsync();
        await Browser.Screenshot(page, "empty");

        await cluster.Run(commands.Replace("\n", " && ", StringComparison.Ordinal));

        await Expect(Row(page, "demo")).ToContainTextAsync("joined");
        await Expect(page.Locator("#first-steps")).ToBeHiddenAsync();
        await cluster.Send("h1", HttpMethod.Delete, "endpoints/demo");
        await cluster.Send("h1", HttpMethod.Delete, "networks/demo");
    }

    [RealClusterFact]
    public async Task Overview_shows_containers_by_project_with_their_traffic_then_the_map_then_hosts()
    {
        var page = await Open();

        await Expect(page.Locator("#headline")).ToHaveTextAsync("7 containers on 3 hosts.");
        await Expect(page.Locator("main h2")).ToHaveTextAsync(["Containers", "Who talks to whom", "Hosts"]);
        await Expect(page.Locator(".group"))
            .ToHaveTextAsync(["customer-portal Compose project, 3 containers", "shop Compose project, 4 containers"]);
        await Expect(Row(page, "shop-web-1").Locator("td"))
            .ToHaveTextAsync([
                new Regex("^h2$"),
                new(@"^10\.10\.\d+\.\d+shop$"),
                new("^8080:80/tcp8443:443/tcp$"),
                new("^joined$"),
                new(@"^4\d\d kB\d+ packets$"),
                new(@"B\d+ packets$"),
                new(@"^\d+$"),
            ]);
        await page.Locator("#containers").GetByText("who talks to whom").ClickAsync();
        await Expect(page.Locator("#map h3")).ToHaveTextAsync(["portal", "shop"]);
        await Expect(page.Locator(".map").Last)
            .ToHaveAttributeAsync("aria-label", new Regex(@"shop/web to shop/db \S*5432\S*: 2 connections"));
        await Expect(page.Locator("#hosts .row").First).ToContainTextAsync("until 20");
        await Browser.Screenshot(page, "page");

        await Row(page, "shop-db-1").Locator(".name > a").ClickAsync();
        await Expect(page.Locator("#detail .row")).ToContainTextAsync("from shop/web");
        await Browser.Screenshot(page, "container");
        await page.ClickAsync("#close");
        await page.FillAsync("#search", "10.20.0.9");
        await Expect(page.Locator("#map h3")).ToHaveTextAsync(["portal"]);
    }

    [RealClusterFact]
    public async Task Long_names_addresses_and_states_are_readable_on_a_desktop_and_a_phone()
    {
        var page = await Open();
        await page.Locator("#containers").GetByText("who talks to whom").ClickAsync();
        await Expect(page.Locator(".map")).ToHaveCountAsync(2);
        foreach (var width in (int[])[1360, 1000, 360])
        {
            await page.SetViewportSizeAsync(width, 800);
            var row = Row(page, $"{RealCluster.LongName}2");
            await Expect(row.Locator(".value")).ToBeVisibleAsync();
            await Expect(row.Locator(".state")).ToBeVisibleAsync();
            await Browser.Screenshot(page, $"page-{width}");
            await Browser.AssertNothingIsClipped(page);
        }
    }

    [RealClusterFact]
    public async Task Search_finds_a_container_of_another_host_by_MAC_address_and_by_published_port()
    {
        var page = await Open();
        var mac = (string)(await cluster.Send("h2", HttpMethod.Get, "endpoints/shop-web-1"))["mac"]!;

        await page.FillAsync("#search", mac.ToUpperInvariant());
        await Expect(page.Locator(Names)).ToHaveTextAsync(["shop-web-1"]);
        await page.FillAsync("#search", "8081");
        await Expect(page.Locator(Names)).ToHaveTextAsync(["shop-web-2"]);
    }

    [RealClusterFact]
    public async Task Search_lists_the_exact_address_or_number_first()
    {
        var page = await Open();

        await page.FillAsync("#search", "10.10.0.7");
        await Expect(page.Locator(Names)).Not.ToContainTextAsync(["customer-portal-api-1"]);
        await Expect(page.Locator(Names).First).ToHaveTextAsync("shop-db-1");
        await Expect(Row(page, "shop-cache-1")).ToContainTextAsync("10.10.0.70");
        await page.FillAsync("#search", "10.10.0.7/16");
        await Expect(page.Locator(Names)).ToHaveTextAsync(["shop-db-1"]);
        await page.FillAsync("#search", "10.10.0.0/16");
        await Expect(page.Locator(Names)).ToHaveCountAsync(4);
        await page.FillAsync("#search", "worker 2");
        await Expect(page.Locator(Names)).ToHaveTextAsync([$"{RealCluster.LongName}2", $"{RealCluster.LongName}1"]);
    }

    [RealClusterFact]
    public async Task Skip_link_focuses_the_list_and_closing_a_detail_keeps_the_position()
    {
        var page = await Open();
        await page.SetViewportSizeAsync(1360, 400);

        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#list")).ToBeFocusedAsync();
        await Expect(page.Locator("#detail")).ToBeHiddenAsync();

        var link = Row(page, "shop-web-2").Locator(".name > a");
        await link.FocusAsync();
        var position = (await link.BoundingBoxAsync())!.Y;
        Assert.NotEqual(0, await page.EvaluateAsync<int>("scrollY"));
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#detail h2")).ToHaveTextAsync("shop-web-2");
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.Locator("#detail")).ToBeHiddenAsync();
        await Expect(link).ToBeFocusedAsync();
        await Expect(link).ToBeInViewportAsync();
        Assert.InRange((await link.BoundingBoxAsync())!.Y, position - 100, position + 100);
    }

    [RealClusterFact]
    public async Task Ssh_hint_names_the_port_of_the_daemon_when_the_page_is_behind_a_tunnel()
    {
        var page = await Open();

        await Row(page, "shop-web-1").Locator(".host a").ClickAsync();

        await Expect(page.Locator("#elsewhere .command")).ToHaveTextAsync("ssh -L 7440:127.0.0.1:7440 10.0.0.2");
    }

    [RealClusterFact]
    public async Task Seven_tabs_of_one_browser_all_load()
    {
        var first = await Open();
        for (var count = 2; count <= 7; count++)
        {
            var page = await first.Context.NewPageAsync();
            await page.GotoAsync(first.Url);
            await Expect(page.Locator(Names)).ToHaveCountAsync(7);
        }
    }

    [RealClusterFact]
    public async Task Full_range_of_five_addresses_is_shown_as_5_of_5()
    {
        var page = await Open();
        await cluster.Send(
            "h1",
            HttpMethod.Post,
            "networks",
            new
            {
                name = "small",
                subnets = (string[])["10.30.0.0/24"],
                ipRanges = (string[])["10.30.0.10-10.30.0.14"],
                options = new { nat = "on" },
            }
        );
        foreach (var n in Enumerable.Range(1, 5))
            await cluster.Join("h2", "small", $"job-{n}");

        await page.Locator("#tabs").GetByText("Networks").ClickAsync();

        await Expect(page.Locator("#networks .row", new() { HasTextString = "small" }))
            .ToContainTextAsync("5 of 5 addresses in use (10.30.0.10-10.30.0.14)");
        await Browser.Screenshot(page, "networks");
    }

    [RealClusterFact]
    public async Task Changes_list_a_container_that_is_added_on_another_host()
    {
        var page = await Open();

        await cluster.Join("h2", "shop", "backup");
        await page.Locator("#tabs").GetByText("Changes").ClickAsync();

        await Expect(page.Locator("#changes .row").First).ToContainTextAsync(new Regex("^backup added to shop.*h2"));
        await Browser.Screenshot(page, "changes");
    }

    [RealClusterFact]
    public async Task Past_time_search_and_tab_survive_a_reload_a_copied_URL_and_Back()
    {
        var page = await Open();
        var chosen = await ChoosePresentAsPast(page);
        await page.FillAsync("#search", "portal");
        await Expect(page.Locator(Names)).ToHaveCountAsync(3);
        await page.Locator("#tabs").GetByText("Networks").ClickAsync();

        await page.ReloadAsync();
        await AssertView(page);
        var copy = await page.Context.NewPageAsync();
        await copy.GotoAsync(page.Url);
        await AssertView(copy);

        await page.GetByText("Back to now").ClickAsync();
        await Expect(page.Locator("#past-time")).ToBeEmptyAsync();
        await Expect(page.Locator("#networks")).ToContainTextAsync("addresses in use");
        await page.GoBackAsync();
        await AssertView(page);

        async Task AssertView(IPage shown)
        {
            await Expect(shown.Locator("#past")).ToContainTextAsync("no differences");
            await Expect(shown.Locator("#networks .row .name")).ToHaveTextAsync(["portal"]);
            await Expect(shown.Locator("#search")).ToHaveValueAsync("portal");
            await Expect(shown.Locator("#past-time")).ToHaveValueAsync(chosen);
        }
    }

    [RealClusterFact]
    public async Task Past_view_marks_and_counts_later_removals_and_says_what_has_changed()
    {
        var page = await Open();
        await cluster.Join("h2", "shop", "removed-later");
        await cluster.Join("h2", "shop", "moved", publish: ["7000:70"]);
        await ChoosePresentAsPast(page);

        await cluster.Send("h2", HttpMethod.Delete, "endpoints/removed-later");
        await cluster.Send("h2", HttpMethod.Delete, "endpoints/moved");
        await cluster.Join("h2", "shop", "moved", publish: ["7001:70"]);
        await cluster.Send("h1", HttpMethod.Patch, "networks/shop", new { labels = new { team = "sales" } });
        await cluster.Send(
            "h1",
            HttpMethod.Post,
            "policy/rules",
            new { allow = new[] { new { from = "shop/web", to = "shop/db" } } }
        );

        await Expect(page.Locator("#past"))
            .ToContainTextAsync("1 container removed, 1 container changed, 1 network changed, 1 rule added.");
        await Expect(page.Locator("#containers .row").First)
            .ToContainTextAsync(new Regex("^moved changed since.*ports: 7000:70/tcp → 7001:70/tcp"));
        await Browser.Screenshot(page, "past");
        await page.GetByText("1 network changed").ClickAsync();
        await Expect(page.Locator("#networks .row")).ToContainTextAsync(["label team: none → sales"]);
        await page.GetByText("1 container removed").ClickAsync();
        await Expect(page.Locator("#containers .row .name")).ToHaveTextAsync(["removed-later removed since"]);
    }

    [RealClusterFact]
    public async Task Dead_host_is_shown_as_down_with_its_containers()
    {
        var page = await Open();

        await cluster.Run("ip link set p3 down && kill -KILL ${PID[h3]}");

        var headline = page.Locator("#headline");
        await Eventually.True(
            async () => (await headline.InnerTextAsync()).EndsWith("h3 is down.", StringComparison.Ordinal),
            "the cluster has detected the failure"
        );
        await Expect(Row(page, "shop-web-2").Locator(".status")).ToHaveTextAsync("staleh3 is down");
        await Browser.Screenshot(page, "down");
        await page.Locator("#hosts .name > a").First.ClickAsync();
        await Expect(page.Locator("#detail h2")).ToHaveTextAsync("h3");
        await Expect(page.Locator("#detail .facts .state")).ToHaveTextAsync("down");
        await Expect(page.Locator("#detail .name > a")).ToHaveTextAsync([$"{RealCluster.LongName}2", "shop-web-2"]);
        await Browser.Screenshot(page, "host");
    }

    [RealClusterFact]
    public async Task Page_is_disconnected_while_the_daemon_is_stopped_by_a_signal()
    {
        var page = await browser.Open(cluster.Link);
        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");

        await cluster.Run("kill -STOP ${PID[h1]}");
        await Expect(page.Locator("#connection")).ToContainTextAsync("disconnected since");
        await cluster.Run("kill -CONT ${PID[h1]}");

        await Expect(page.Locator("#connection")).ToHaveTextAsync("live");
    }

    private static ILocator Row(IPage page, string name) =>
        page.Locator(
            "#containers .row",
            new() { Has = page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }) }
        );

    /// <summary>Selects the next whole second once it has begun, and returns the control's value.</summary>
    private static async Task<string> ChoosePresentAsPast(IPage page)
    {
        var next = DateTime.Now.AddSeconds(1);
        await Eventually.True(() => DateTime.Now > next, "the chosen second has begun");

        // The browser rejects a value that ends in zero seconds unless they are omitted.
        var value = next.ToString("s", CultureInfo.InvariantCulture)[..(next.Second == 0 ? 16 : 19)];
        await page.FillAsync("#past-time", value);
        await Expect(page.Locator("#past")).ToContainTextAsync("no differences");
        return value;
    }

    private async Task<IPage> Open()
    {
        await cluster.Populate();
        var page = await browser.Open(cluster.Link);
        await Expect(Row(page, $"{RealCluster.LongName}2")).ToBeVisibleAsync();
        return page;
    }
}
