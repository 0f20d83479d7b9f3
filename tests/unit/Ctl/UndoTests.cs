using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Clients;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Follows the manual's procedure to undo a change, against a node with a fake kernel.</summary>
[Trait("run", "ci")]
public sealed class UndoTests : IAsyncLifetime
{
    private readonly string _file = Path.GetTempFileName();
    private readonly ClusterHost _host;
    private IAsyncDisposable _api = null!;

    public UndoTests()
    {
        var port = FreePort.Take(1)[0];
        _host = new("h1", "10.0.0.1", port, port);
    }

    private string Socket => Path.Combine(_host.Folder, "api.sock");

    public async Task InitializeAsync()
    {
        await _host.Start();
        _api = await ApiServer.Start(new(_host.Node, WhoisClusterTests.CreateSettings(Socket), 0, default));
        await Eventually.True(() => _host.ReadModels.Catalogue.Current.Hosts.Count == 1, "h1 is registered");
        await Run("network create --subnet 10.1.0.0/24 -o parent=eth0 -o mtu=1400 web");
        await Run("network create --subnet 10.2.0.0/24 -o parent=eth0 db");
    }

    public async Task DisposeAsync()
    {
        File.Delete(_file);
        await _api.DisposeAsync();
        await _host.DisposeAsync();
    }

    [Fact]
    public async Task Only_a_file_that_says_so_opens_a_closed_network()
    {
        await File.WriteAllTextAsync(_file, await Run("network export web"));
        var then = await GetTime();
        await Run("network update -o policy=closed web");

        var silent = await Tool.Run($"apply -f {_file}", Socket);
        Assert.Matches("network web: it keeps policy=closed.*specify policy=open", silent.Error);
        Assert.Matches("policy: .?closed", await Run("network export web"));

        await File.WriteAllTextAsync(_file, await Run($"network export web --at {then}"));
        await Run($"apply -f {_file}");
        Assert.Matches("policy: .?open", await Run("network export web"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Export_of_a_past_time_restores_networks_and_rules(bool hadRule)
    {
        if (hadRule)
            await Run("policy allow web db 5432");
        var (rules, then) = (await Run("policy export"), await GetTime());
        await Run("network update -o mtu=1300 -o dns=on web");
        await Run("policy allow any web 22");
        if (hadRule)
            await Run("policy rm web db 5432");
        await Run("network rm db");

        var export = await Tool.Run($"network export --at {then}", Socket);
        Assert.Matches("db has been removed.*'ipvlanctl network recover [0-9a-f]{12}' before", export.Error);
        await File.WriteAllTextAsync(_file, export.Out);
        Assert.Matches(
            @"(?s)~ network web.*mtu: 1300 -> 1400.*\+ network db",
            await Run($"apply -f {_file} --dry-run")
        );
        await Run($"apply -f {_file}");
        await Run($"policy apply -f {_file} --prune");

        Assert.Equal(await Run($"network export web --at {then}"), await Run("network export web"));
        Assert.Matches("10.2.0.0/24", await Run("network export db"));
        Assert.Equal(rules, await Run("policy export"));
    }

    [Fact]
    public async Task Replaced_rules_are_restored_although_both_sets_together_exceed_the_limit()
    {
        var (earlier, later) = (Enumerable.Range(1, 3000).ToList(), Enumerable.Range(10_001, 3000).ToList());
        await Run($"policy allow web db {string.Join(',', earlier)}");
        var (rules, then) = (await Run("policy export"), await GetTime());
        var replace = new ChangePolicyCommand([ToRule(later)], [ToRule(earlier)]);
        Assert.IsType<RuleChanges>(await _host.Ask(replace));
        await File.WriteAllTextAsync(_file, await Run($"network export --at {then}"));

        var dryRun = await Tool.Run($"apply -f {_file} --dry-run", Socket);
        Assert.Matches("would have 6000 rules.*first run 'ipvlanctl policy apply -f FILE --prune'", dryRun.Error);
        await Run($"policy apply -f {_file} --prune");
        await Run($"apply -f {_file}");

        Assert.Equal(rules, await Run("policy export"));

        static RuleRequest ToRule(List<int> ports) => new("web", "db", [string.Join(',', ports)]);
    }

    [Theory]
    [InlineData("network export --at 1d", 1, "history")]
    [InlineData("policy export --at 1d", 1, "history")]
    [InlineData("policy export --at 30", 2, "invalid time '30'")]
    [InlineData("network export absent --at now", 1, "no network was named absent")]
    public async Task Export_prints_nothing_that_would_remove_everything(string line, int code, string error)
    {
        var result = await Tool.Run(line, Socket);

        Assert.Equal((code, ""), (result.Code, result.Out));
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_show_names_and_both_values_and_recovery_keeps_the_history_complete()
    {
        var then = await GetTime();
        await Run("network update -o mtu=1300 web");
        await Run("network rm db");

        var events = await Run("events --all-hosts --since 1h");
        Assert.Matches("registry .*web.*changed .*mtu from 1400 to 1300", events);
        Assert.Matches(@"NetworkRemoved.*\bdb\b|\bdb\b.*removed", events);
        await Run("network recover db");
        Assert.Matches("mtu: .?1400", await Run($"network export --at {then}"));
    }

    /// <summary>Events have times in milliseconds.</summary>
    private static async Task<string> GetTime()
    {
        var time = DateTimeOffset.UtcNow;
        await Task.Delay(5);
        return TimeArgument.Format(time);
    }

    private async Task<string> Run(string line)
    {
        var result = await Tool.Run(line, Socket);
        Assert.True(result.Code == 0, $"{line}: {result}");
        return result.Out;
    }
}
