using Microsoft.Playwright;
using Xunit;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace IpvlanActors.Tests.Web.Support;

/// <summary>A Debian Chromium instance shared by all tests. Each test gets its own browser context.</summary>
public sealed class Browser : IAsyncLifetime
{
    private const string Program = "/usr/bin/chromium";
    private const float TimeoutMs = 20_000;

    private IPlaywright _driver = null!;
    private IBrowser _browser = null!;

    /// <summary>The reason to skip browser tests, or null if Chromium is installed.</summary>
    public static string? SkipReason =>
        File.Exists(Program)
            ? null
            : $"{Program} not found. Run 'apt-get install chromium', or run './tests/run web' as root.";

    /// <summary>The directory for screenshots.</summary>
    public static string ScreenshotDirectory { get; } =
        Directory.CreateDirectory(Path.Combine(FindRepositoryRoot(), "out", "web")).FullName;

    public async Task InitializeAsync()
    {
        if (SkipReason is not null)
            return;
        _driver = await Playwright.CreateAsync();
        // Chromium requires --no-sandbox when run as root.
        _browser = await _driver.Chromium.LaunchAsync(new() { ExecutablePath = Program, Args = ["--no-sandbox"] });
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        _driver?.Dispose();
    }

    /// <param name="bypassCsp">
    /// True to bypass the content security policy, so that tools such as axe can inject scripts.
    /// </param>
    public async Task<IPage> Open(Uri address, ColorScheme scheme = ColorScheme.Light, bool bypassCsp = false)
    {
        // An open page keeps polling, which would slow down the later tests.
        foreach (var earlier in _browser.Contexts)
            await earlier.CloseAsync();
        var context = await _browser.NewContextAsync(
            new()
            {
                ColorScheme = scheme,
                BypassCSP = bypassCsp,
                ReducedMotion = ReducedMotion.Reduce,
                ViewportSize = new() { Width = 1360, Height = 900 },
            }
        );
        context.SetDefaultTimeout(TimeoutMs);
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        var page = await context.NewPageAsync();
        page.PageError += (_, error) => Console.Out.WriteLine($"  page error: {error}");
        await page.GotoAsync(address.ToString());
        await page.WaitForSelectorAsync("#headline:not(:empty)");
        return page;
    }

    /// <summary>Saves the whole page for review, or only the window while it shows details.</summary>
    public static async Task Screenshot(IPage page, string name)
    {
        var isFullPage = await page.Locator("#detail").IsHiddenAsync();
        if (isFullPage)
            await page.EvaluateAsync("scrollTo(0, 0)");
        await page.ScreenshotAsync(
            new() { Path = Path.Combine(ScreenshotDirectory, $"{name}.png"), FullPage = isFullPage }
        );
    }

    /// <summary>Asserts that the page does not scroll sideways, and that no text extends beyond its box.</summary>
    public static async Task AssertNothingIsClipped(IPage page) =>
        Assert.Empty(
            await page.EvalOnSelectorAllAsync<string[]>(
                "html, .list, .row > *, .end, .command",
                "(all) => all.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.textContent)"
            )
        );

    private static string FindRepositoryRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "IpvlanActors.sln")))
            folder = Path.GetDirectoryName(folder)!;
        return folder;
    }
}

[CollectionDefinition(Name)]
#pragma warning disable CA1711 // "Collection" is xUnit's term.
public sealed class BrowserCollection : ICollectionFixture<Browser>
#pragma warning restore CA1711
{
    public const string Name = "browser";
}

/// <summary>A test that is skipped unless Chromium is installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() => Skip = Browser.SkipReason;
}

/// <summary>The theory variant of <see cref="BrowserFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserTheoryAttribute : TheoryAttribute
{
    public BrowserTheoryAttribute() => Skip = Browser.SkipReason;
}
