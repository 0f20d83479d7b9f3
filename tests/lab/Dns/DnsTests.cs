using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Dns.DnsTools;

namespace IpvlanActors.Tests.Lab.Dns;

/// <summary>Tests name resolution between hosts with real clients and resolvers.</summary>
public sealed class DnsTests(ThreeHostCluster cluster) : ClusterTestBase<ThreeHostCluster>(cluster)
{
    private const string Db = "db.shop.ipvland.internal";

    private readonly string _folder = Directory.CreateTempSubdirectory("dns-").FullName;

    public override Task DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return base.DisposeAsync();
    }

    [DnsFact]
    public async Task Container_reaches_a_container_on_another_host_by_name_until_that_one_is_removed()
    {
        var (web, db) = await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24 --ipv6 --subnet fd00:7::/64");
        var addresses = (await H2.Ctl.Endpoint("db")).Addresses.Select(a => a.Split('/')[0]).ToList();
        Assert.Equal(addresses, await web.Resolve(Local, $"+tcp {Db} A {Db} AAAA"));
        Assert.Equal([$"{Db}.", $"{Db}."], await web.Resolve(Local, $"-x {addresses[0]} -x {addresses[1]}"));
        await Eventually.Holds(
            () => web.RunWithResolver($"nameserver {Local}\nnameserver 10.7.0.1", "ping", "-4nc1", "-W1", "db"),
            5,
            H1
        );

        await H1.WaitForMetric("dns_queries_total.*answered", @"[1-9]\d*");
        await H2.Ctl.RunChecked("endpoint rm db");
        await Eventually.Holds(async () => Assert.Matches("status: NXDOMAIN", await web.Dig(Local, Db)), 1, H1);
        await Eventually.Holds(async () => Assert.Empty((await db.Run("ss", "-Hltun")).EnsureSuccess().Out), 1, H2);
    }

    [DnsFact]
    public async Task Record_ends_soon_after_the_containers_namespace_is_deleted()
    {
        var (web, db) = await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24");
        await db.Recreate();
        await Eventually.Holds(async () => Assert.Matches("status: NXDOMAIN", await web.Dig(Local, Db)), 10, H2);
    }

    [DnsFact(Unbound)]
    [Trait("run", "full")]
    public async Task Unbound_and_dnsmasq_resolve_the_zone_through_the_hosts_listener()
    {
        await H1.Daemon.Stop();
        H1.Daemon.Config = H1.Daemon.Config with
        {
            ExtraSettings = $"""dns.bind = ["{Local}", "10.0.0.1", "fd00::1"]""",
        };
        await H1.Daemon.Start();
        await Cluster.WaitUntilSettled();
        var (web, _) = await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24");
        var address = Assert.Single(await web.Resolve(Local, Db));
        Assert.Equal([address], await H1.Namespace.Resolve(Local, Db));

        var lan = await Cluster.AddRouter("10.0.0.53/24", "10.0.0.54/24");
        Assert.Equal([address], await H2.Namespace.Resolve("fd00::1", Db));
        Assert.Matches("status: REFUSED", await lan.Dig("10.0.0.1", ExternalName));
        using var unbound = await lan.StartServer("10.0.0.53", [Unbound, "-d", "-c", await WriteUnboundConfig()]);
        using var dnsmasq = await lan.StartDnsmasq(
            "10.0.0.54",
            [
                .. (await ReadManualExample("# dnsmasq.conf"))
                    .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Select(l => "--" + l),
            ]
        );
        foreach (var resolver in (string[])["10.0.0.53", "10.0.0.54"])
        {
            Assert.Equal([address], await lan.Resolve(resolver, Db));
            Assert.Equal([address], await lan.Resolve(resolver, $"+tcp {Db}"));
            Assert.Equal([$"{Db}."], await lan.Resolve(resolver, $"-x {address}"));
            Assert.Matches("status: NXDOMAIN", await lan.Dig(resolver, "nothing.shop.ipvland.internal"));
        }
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task Partitioned_host_serves_its_own_records_and_drops_those_of_the_unreachable_host()
    {
        var (web, _) = await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24");
        await Cluster.SetConnected(H2, false);
        await Eventually.Holds(async () => Assert.Matches("status: NXDOMAIN", await web.Dig(Local, Db)), 10, H1);
        Assert.Single(await web.Resolve(Local, "web.shop.ipvland.internal"));

        await Cluster.SetConnected(H2, true);
        await Eventually.Holds(async () => Assert.Single(await web.Resolve(Local, Db)), 30, H1);
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task Internal_network_resolves_only_its_own_names_and_a_deleted_namespace_is_released()
    {
        await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24");
        await H1.CreateNetwork("--internal --subnet 10.8.0.0/24 -o dns=on closed");
        var container = await H1.RunContainer("closed");
        var inside = container.Namespace;
        await Eventually.Holds(
            async () => Assert.Single(await inside.Resolve(Local, $"{container.Name}.closed.ipvland.internal")),
            1,
            H1
        );
        Assert.Matches("status: NXDOMAIN", await inside.Dig(Local, Db));

        await inside.Ip($"link add witness type veth peer name witness netns {H2.Namespace.Name}");
        await H1.DeleteNamespace(container);
        await Eventually.Holds(
            async () => Assert.DoesNotContain((await H2.Namespace.Snapshot()).Links, l => l.Name == "witness"),
            10,
            H1
        );
    }

    [DnsCaptureFact]
    [Trait("run", "full")]
    public async Task NAT_network_has_names_by_default_and_hides_them_from_other_networks()
    {
        var (web, _) = await CreateShop("-o nat=on --subnet 10.7.0.0/24");
        await Cluster.CreateNetwork("--subnet 10.8.0.0/24 -o nat=on blog");
        var other = await H1.RunContainer("blog");
        var address = Assert.Single(await web.Resolve("192.0.2.53", "db"));
        Assert.Single(await other.Namespace.Resolve("192.0.2.53", other.Name));
        Assert.Matches("status: NXDOMAIN", await other.Namespace.Dig(Local, Db));

        await H1.Ctl.RunChecked("network update -o nat_allow=blog shop");

        Assert.Equal([address], await other.Namespace.Resolve(Local, Db));
        Assert.Matches("status: NXDOMAIN", await web.Dig(Local, $"{other.Name}.blog.ipvland.internal"));
    }

    [DnsFact]
    [Trait("run", "full")]
    public async Task Listener_follows_the_dns_option_of_a_network_that_has_containers()
    {
        var (web, _) = await CreateShop("-o ipvlan_mode=l3 --subnet 10.7.0.0/24");
        await H1.Ctl.RunChecked("network update -o dns=off shop");
        await Eventually.Holds(async () => Assert.Empty((await web.Run("ss", "-Hltun")).EnsureSuccess().Out), 2, H1);
        await H1.Ctl.RunChecked("network update -o dns=on shop");
        await Eventually.Holds(async () => Assert.Single(await web.Resolve(Local, Db)), 5, H1);
    }

    /// <summary>Returns the lines that follow a comment in one of the manual's code blocks.</summary>
    private static async Task<string> ReadManualExample(string comment) =>
        (await File.ReadAllTextAsync(Path.Combine(Machine.Repository, "host/manual/dns.md")))
            .Split(comment + "\n")[1]
            .Split("```")[0];

    /// <summary>Creates <c>web</c> on the first host and <c>db</c> on the second, and waits for db's record.</summary>
    private async Task<(Netns Web, Netns Db)> CreateShop(string options)
    {
        await Cluster.CreateNetwork($"{options} -o parent=eth0 -o dns=on shop");
        var (web, db) = ((await H1.NewContainer()).Namespace, (await H2.NewContainer()).Namespace);
        await web.Ip("link set lo down");
        await H1.Ctl.RunChecked($"endpoint join shop --netns {web.Path} --name web");
        await web.Dig(Local, "SOA ipvland.internal"); // The listener must be ready when the join returns.
        await H2.Ctl.RunChecked($"endpoint join shop --netns {db.Path} --name db");
        await Eventually.Holds(async () => Assert.Single(await web.Resolve(Local, Db)), 1, H1, H2);
        return (web, db);
    }

    /// <summary>Uses the manual's configuration with strict QNAME minimisation, and refuses all other names.</summary>
    private async Task<string> WriteUnboundConfig()
    {
        var file = Path.Combine(_folder, "unbound.conf");
        await File.WriteAllTextAsync(
            file,
            $"""
            server:
                interface: 10.0.0.53
                access-control: 10.0.0.0/24 allow
                username: ""
                chroot: ""
                pidfile: ""
                directory: "{_folder}"
                use-syslog: no
                qname-minimisation-strict: yes
                local-zone: "." refuse
            {await ReadManualExample("# unbound.conf")}
            """
        );
        return file;
    }
}
