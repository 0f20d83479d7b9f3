using Akka.Event;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests how a container is identified when dockerd does not name it.</summary>
public sealed class ContainerIdentityTests : DockerPluginTestBase
{
    private const string Db = "10.1.0.2/24";
    private const string Web = "10.1.0.3/24";
    private const string Unused = "10.1.0.4/24";

    /// <summary>For tests in which the timeout must not expire, and for those that wait for it.</summary>
    private static readonly TimeSpan LongTimeout = TimeSpan.FromSeconds(30),
        ShortTimeout = TimeSpan.FromMilliseconds(50);

    private string _request = "";

    private Lease Lease => Assert.Single(Assert.Single(Node.View.Networks).Value.GetLeases()).Lease;

    private IEnumerable<HealthCondition> UnusedReservations =>
        NodeHealth.Evaluate(Node.Context.ReadModels).Where(c => c.Code == HealthCodes.ReservationUnused);

    [Theory]
    [InlineData("db", Db)]
    [InlineData("web", Web)]
    [InlineData("new", Unused)]
    public async Task Starting_container_gets_its_own_address_whichever_was_stopped_last(string name, string expected)
    {
        await using var engine = await StartWithStoppedContainers(LongTimeout);
        engine.Set(new("other", "running") { Network = "bridge" }, new(name) { IsLocked = true });

        Assert.Equal(expected, await RequestAddress());
    }

    [Fact]
    public async Task Running_container_that_is_connected_does_not_get_the_address_of_a_stopped_one()
    {
        await using var engine = await StartWithStoppedContainers(LongTimeout);
        engine.Set(
            new("db", "running") { HasEndpoint = true },
            new("other", "running") { Network = "bridge", IsLocked = true }
        );

        Assert.Equal(Unused, await RequestAddress());
    }

    [Fact]
    public async Task Containers_that_start_together_are_unknown_until_only_one_lacks_an_endpoint()
    {
        await using var engine = await StartWithStoppedContainers(ShortTimeout);
        engine.Set(new("db") { IsLocked = true }, new("web") { IsLocked = true });
        Assert.Equal(Unused, await RequestAddress());

        engine.Set(new FakeContainer("db") { IsLocked = true, HasEndpoint = true });
        Assert.Equal(Web, await RequestAddress());
    }

    [Theory]
    [InlineData("bridge", "")]
    [InlineData("lan", "10.1.0.99")]
    public async Task Concurrent_start_that_cannot_cause_the_request_is_ignored(string network, string address)
    {
        await using var engine = await StartWithStoppedContainers(LongTimeout);
        engine.Set(
            new("db") { IsLocked = true },
            new("other")
            {
                IsLocked = true,
                Network = network,
                FixedAddress = address,
            }
        );

        Assert.Equal(Db, await RequestAddress());
    }

    [Theory]
    [InlineData("no", false, Web)]
    [InlineData("on-failure", false, Web)]
    [InlineData("unless-stopped", true, Web)]
    [InlineData("unless-stopped", false, Unused)]
    [InlineData("always", true, Unused)]
    public async Task Starting_dockerd_restarts_a_known_container_only_if_no_other_is_due(
        string otherPolicy,
        bool wasStopped,
        string expected
    )
    {
        await using var engine = await StartWithStoppedContainers(ShortTimeout);
        engine.Set(
            new("web") { RestartPolicy = "always" },
            new("db") { RestartPolicy = otherPolicy, WasStoppedByUser = wasStopped }
        );
        engine.IsStarting = true;
        await CallOk("Plugin.Activate", "");

        Assert.Equal(expected, await RequestAddress());
    }

    [Fact]
    public async Task Container_that_dockerd_restarts_first_leaves_a_fixed_address_to_its_owner()
    {
        await using var engine = await StartWithStoppedContainers(ShortTimeout);
        engine.Set(
            new("db") { RestartPolicy = "always", FixedAddress = Db.Split('/')[0] },
            new("new") { RestartPolicy = "always" }
        );
        engine.IsStarting = true;
        await CallOk("Plugin.Activate", "");

        Assert.Equal(Unused, await RequestAddress());
    }

    [Fact]
    public async Task Restart_policy_identifies_no_container_once_dockerd_serves_its_API()
    {
        await using var engine = await StartWithStoppedContainers(LongTimeout);
        engine.Set(new("web") { RestartPolicy = "always" }, new("db") { IsLocked = true });
        await CallOk("Plugin.Activate", "");

        Assert.Equal(Db, await RequestAddress());
    }

    [Theory]
    [InlineData(null, "app-1")]
    [InlineData("web.example.com", "web")]
    [InlineData("HOST", "app-1")]
    public async Task DHCP_server_gets_the_host_name_unless_it_is_the_default_or_the_hosts(string? set, string sent)
    {
        await using var engine = await StartEngine(LongTimeout);
        var hostName = set == "HOST" ? Node.Context.HostName : set;
        engine.Set(new("db"), new("app-1") { IsLocked = true, HostName = hostName });

        await StartWithLease();

        Assert.Equal(sent, Lease.Client.HostName);
    }

    [Fact]
    [Trait("run", "ci")]
    public async Task Lease_of_an_unknown_container_has_no_host_name_until_the_container_is_named()
    {
        await using var engine = await StartEngine(ShortTimeout);
        engine.Set(new("db") { IsLocked = true }, new("app-1") { IsLocked = true });
        await StartWithLease();
        var anonymous = Lease;
        Assert.Empty(anonymous.Client.HostName);

        await Name('1', "app-1", "web");

        await Eventually.True(() => Lease.Client.HostName == "web", "the lease has the host name");
        await Restart();
        Assert.Equal((anonymous.Client with { HostName = "web" }, anonymous.Address), (Lease.Client, Lease.Address));
        Assert.Equal("web", Assert.Single(Node.View.Endpoints).Value.Names.HostName);
        Assert.Empty(UnusedReservations);
    }

    [Fact]
    public async Task Reservation_of_an_unknown_container_is_reported_and_costs_it_no_lease()
    {
        Machine.Dhcp.ReservedName = "web";
        await StartWithLease();

        await Name('1', "app-1", "web");

        await Eventually.True(() => UnusedReservations.Any(), "the reservation is reported");
        var advice = UnusedReservations.Single().Advice;
        Assert.Matches("'docker restart app-1'.* dhcp_name=web", advice);
        Assert.Equal(("", 2), (Lease.Client.HostName, Machine.Dhcp.Granted.Count));
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest('a', '1'));
        await Eventually.True(() => !UnusedReservations.Any(), "the report ends");
    }

    [Fact]
    public async Task Doctor_reports_the_temporary_MAC_address_of_an_unknown_container()
    {
        await StartWithLease(("link", "macvlan"));
        await Name('1', "web");

        var warning = Assert.Single(DockerChecks.CheckMacAddresses(Node.View));
        Assert.Contains("container web has the temporary MAC address 6a:", warning.Text, StringComparison.Ordinal);
        Assert.Contains("dhcp_name=web", warning.Advice, StringComparison.Ordinal);
    }

    private async Task<FakeEngine> StartEngine(TimeSpan timeout)
    {
        var engine = await FakeEngine.Start(Id('a'));
        var files = await engine.OpenFiles();
        Docker = new(Machine, Node, new(engine.Api, files, NoLogger.Instance) { ResponseTimeout = timeout });
        return engine;
    }

    /// <summary>Runs db and web, and stops them in that order.</summary>
    private async Task<FakeEngine> StartWithStoppedContainers(TimeSpan timeout)
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));
        _request = Address(pool, "");
        foreach (var (endpoint, name, address) in new[] { ('1', "db", Db), ('2', "web", Web) })
        {
            await StartContainer(pool, 'a', endpoint, address);
            await Name(endpoint, name);
            await StopContainer(pool, 'a', endpoint, address);
        }

        var engine = await StartEngine(timeout);
        engine.Set(new("db"), new("web"));
        return engine;
    }

    private async Task StartWithLease(params (string, string)[] options)
    {
        var network = Network('a', "0.0.0.0/0", "null", [("parent", "eth0"), ("addresses", "dhcp"), .. options]);
        await CallOk("NetworkDriver.CreateNetwork", network);
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', '1', ""));
        await CallOk("NetworkDriver.Join", Join('a', '1'));
    }

    private Task<EndpointReply> Name(char endpoint, string container, string? hostName = null) =>
        Node.AssertSuccess<EndpointReply>(
            new NameEndpointCommand(
                NetworkDriver.ToEndpointId(Id(endpoint)),
                new()
                {
                    Runtime = EndpointNames.Docker,
                    Container = container,
                    HostName = hostName,
                }
            )
        );

    private async Task<string> RequestAddress() => Text(await CallOk("IpamDriver.RequestAddress", _request), "Address");
}
