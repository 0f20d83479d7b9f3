extern alias ctl;

using ctl::IpvlanActors.Ctl.Commands;
using ctl::IpvlanActors.Ctl.Compose;
using IpvlanActors.Domain.Listings;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests the pure parts of <c>ipvlanctl compose</c>, with files as Compose resolves them.</summary>
public sealed class ComposePlacementTests
{
    private const string Network = "networks: {default: null}";

    [Theory]
    [InlineData("services: {a: {}, b: {}}", "a=h1 b=h1")]
    [InlineData("services: {a: {x-hosts: H2}, b: {x-hosts: [h3, h1]}}", "a=h2 b=h1, h3")]
    [InlineData("{x-hosts: [h2], services: {a: {}, b: {x-hosts: all}}}", "a=h2 b=h1, h2, h3")]
    [InlineData("{x-hosts: h1, services: {a: {network_mode: 'service:b'}, b: {x-hosts: h2}}}", "a=h2 b=h2")]
    [InlineData("services: {a: {pid: 'container:c'}, b: {container_name: c, x-hosts: h3}}", "a=h3 b=h3")]
    [InlineData("services: {a: {volumes_from: ['b:ro']}, b: {x-hosts: h3}}", "a=h3 b=h3")]
    public void Services_are_placed(string file, string expected)
    {
        var placement = Place(file);

        Assert.Empty(placement.Errors);
        Assert.Equal(
            expected,
            string.Join(' ', placement.Project.Services.Keys.Select(s => $"{s}={placement.Describe(s)}"))
        );
    }

    [Theory]
    [InlineData("services: {a: {depends_on: {b: {condition: service_started}}}, b: {}}", "a", true)]
    [InlineData("services: {a: {}}", "b", false)]
    [InlineData("services: {a: {depends_on: {b: {condition: service_started, required: false}}}}", "a", false)]
    public void Inactive_services_are_needed_only_if_something_names_one(string file, string name, bool isComplete) =>
        Assert.Equal(isComplete, Place(file).Project.IsComplete([name]));

    [Theory]
    [InlineData("services: {a: {x-hosts: h9}}", "no host 'h9'. Use h1, h2, h3 or all")]
    [InlineData("services: {a: {x-hosts: h1}, b: {}}", "service b has no hosts")]
    [InlineData("{x-hosts: h1, services: {a: {x-hosts: []}}}", "service a has no hosts")]
    [InlineData("{x-hosts: h1, services: {a: {x-hosts: {h2: 1}}}}", "service a has no hosts")]
    [InlineData("services: {a: {x-hosts: h1}, b: {x-hosts: all, ipc: 'service:a'}}", "b shares a namespace")]
    [InlineData("{x-hosts: h1, services: {a: {links: ['b:c']}, b: {x-hosts: h2}, c: {}}}", "alias c would also name")]
    public void Placement_is_refused(string file, string expected) =>
        Assert.Contains(expected, Assert.Single(Place(file).Errors), StringComparison.Ordinal);

    [Theory]
    [InlineData("{}", "h2", 1)]
    [InlineData("{}", "h1", 0)]
    [InlineData("{driver_opts: {type: nfs}}", "h2", 0)]
    public void Volume_that_is_split_between_hosts_is_named(string volume, string host, int count)
    {
        const string Mount = "volumes: [{type: volume, source: data}]";
        var placement = Place(
            $"volumes: {{data: {volume}}}\nservices: {{a: {{x-hosts: h1, {Mount}}}, b: {{x-hosts: {host}, {Mount}}}}}"
        );

        Assert.Equal(count, placement.SplitVolumes.Count());
    }

    [Theory]
    [InlineData("service_started", null, "waiting for db on h2 to start")]
    [InlineData("service_started", "starting", null)]
    [InlineData("service_healthy", "starting", "waiting for the health check of db on h2")]
    [InlineData("service_healthy", "unhealthy", "db on h2 is unhealthy")]
    [InlineData("service_healthy", "healthy", null)]
    public void Service_waits_for_its_dependency_and_so_does_its_own_dependent(
        string condition,
        string? health,
        string? expected
    )
    {
        var order = Order(condition, Network);
        EndpointSummary[] running = health is null ? [] : [Endpoint("db", "h2") with { Health = health }];

        Assert.Empty(order.Errors);
        Assert.Empty(order.FindObstacles("web", running, hasDependencies: false));
        Assert.All(["web", "proxy"], service =>
            Assert.Equal(
                expected,
                order.FindObstacles(service, running, true).SingleOrDefault()?.Text[..(expected?.Length ?? 0)]
            )
        );
    }

    [Fact]
    public void Copy_on_another_host_blocks_a_service_and_does_not_count_as_a_dependency()
    {
        var obstacles = Order("service_started", Network)
            .FindObstacles("web", [Endpoint("web", "h3") with { Stale = true }, Endpoint("db", "h3")], true);

        Assert.Collection(
            obstacles,
            o => Assert.Contains("cluster forget h3", o.Text, StringComparison.Ordinal),
            o => Assert.Contains("db on h2 to start", o.Text, StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("service_completed_successfully", Network)]
    [InlineData("service_started", "network_mode: host")]
    public void Dependency_that_the_cluster_cannot_observe_is_refused(string condition, string network) =>
        Assert.Contains(
            $"web cannot wait for {condition} of db",
            Assert.Single(Order(condition, network).Errors),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("-f a.yaml --profile x -pshop up -d --scale web=2 -t 3 web db", "up", "web db")]
    [InlineData("--file=a.yaml down -v web", "down", "web")]
    [InlineData("run -t -v a:b --rm web db --help", "run", "web")]
    [InlineData("exec -u root web sh -h", "exec", "web")]
    [InlineData("run web ls -la -w", "run", "web")]
    [InlineData("logs -fn10 web", "logs", "web")]
    [InlineData("scale --no-deps web=2 db=1", "scale", "web db")]
    public void Command_and_services_are_found(string line, string command, string services)
    {
        var arguments = ComposeArguments.Parse(line.Split(' '));

        Assert.Equal((command, services), (arguments.Command, string.Join(' ', arguments.Services)));
        Assert.False(arguments.Has("--help", "-h"));
        Assert.Equal<IEnumerable<string>>(
            line.Split(' '),
            [.. ComposeArguments.ToWords(arguments.Options), command, .. ComposeArguments.ToWords(arguments.Rest)]
        );
    }

    [Theory]
    [InlineData("exec -itu root web ps -ef", "-i -t -u root web ps -ef")]
    [InlineData("up -dt 5 web", "-d -t 5 web")]
    [InlineData("down -vt0 web", "-v -t0 web")]
    public void Combined_short_flags_are_separated(string line, string expected)
    {
        var arguments = ComposeArguments.Parse(line.Split(' '));

        Assert.Equal(["web"], arguments.Services);
        Assert.Equal(expected, string.Join(' ', ComposeArguments.ToWords(arguments.Rest)));
    }

    [Theory]
    [InlineData("--socket a compose --profile b up", "--socket a compose -- --profile b up")]
    [InlineData("--format=json compose ps", "--format=json compose -- ps")]
    [InlineData("compose --help", null)]
    [InlineData("network rm compose a", null)]
    public void Arguments_after_the_command_belong_to_Compose(string line, string? expected) =>
        Assert.Equal(expected ?? line, string.Join(' ', ComposeCommand.ProtectArguments(line.Split(' '))));

    [Theory]
    [InlineData(false, "'links': !override ['b:c']", "always")]
    [InlineData(true, "'links': !override [], 'restart': always}, 'b': {'profiles': !reset [], 'networks'", "b:c")]
    public void Links_and_restart_policies_are_replaced_only_for_Podman(bool isPodman, string present, string absent)
    {
        var file = $"services: {{a: {{links: ['b:c'], restart: unless-stopped}}, b: {{{Network}}}}}";
        var text = ComposeOverride.Write(Place(file, isPodman), []);

        Assert.Contains(present, text, StringComparison.Ordinal);
        Assert.DoesNotContain(absent, text, StringComparison.Ordinal);
    }

    [Fact]
    public void Listing_marks_a_container_on_the_wrong_host()
    {
        using var output = new StringWriter();
        var placement = Place("services: {db: {x-hosts: h1}}");
        var order = new StartOrder(placement, new HashSet<string>());

        ComposeListing.Build(placement, order, [Endpoint("db", "h1"), Endpoint("db", "h2")], []).Write(new(output));

        Assert.Matches("db +h1 +running\ndb +h2 +misplaced", output.ToString());
    }

    [Theory]
    [InlineData("docker", "compose up --dry-run", "--dry-run is not supported")]
    [InlineData("docker", "compose -f - up", "cannot come from standard input")]
    [InlineData("lxc", "compose up", "IPVLAND_ENGINE=lxc must be docker or podman")]
    public async Task Command_is_refused_before_the_engine_runs(string engine, string line, string expected)
    {
        var result = await Tool.Run(line.Split(' '), null, environment =>
            environment with
            {
                GetVariable = name => name == "IPVLAND_ENGINE" ? engine : null,
            }
        );

        Assert.Equal(1, result.Code);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
    }

    private static ServicePlacement Place(string file, bool isPodman = false) =>
        new(ComposeProject.Read(file), "h1", ["h1", "h2", "h3"], isPodman);

    private static StartOrder Order(string condition, string network) =>
        new(
            Place(
                $$"""
                x-hosts: h1
                services:
                  db: {x-hosts: h2, {{network}} }
                  web: {depends_on: {db: {condition: {{condition}} } } }
                  proxy: {depends_on: {web: {condition: service_started} } }
                """
            ),
            new HashSet<string> { "default" }
        );

    private static EndpointSummary Endpoint(string service, string host) =>
        new("id", "name", "shop_default", [], "joined", "")
        {
            Host = host,
            Names = new() { Service = service },
        };
}
