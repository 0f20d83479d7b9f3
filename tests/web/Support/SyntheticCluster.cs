using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Daemon;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Web.Support;

/// <summary>
/// Serves synthetic read models through the real web server. The cluster is large by default and a few of its hosts
/// have failures. The local host is h1, and it refuses every command.
/// </summary>
public sealed class SyntheticCluster : IAsyncLifetime
{
    public const int Hosts = 200;
    public const int Endpoints = 5000;
    public const string XssPayload = "<img src=x onerror=alert(1)><script>alert(2)</script>";
    public const string RefusalText = "this host is synthetic.";
    private const int MaxSmallClusterHosts = 25;
    private const int BlockLength = 26;
    private static readonly string[] Subnets =
    [
        "10.1.0.0/16",
        "10.2.0.0/16",
        "10.3.0.0/16",
        "10.4.0.0/16",
        "10.5.0.0/16",
        "10.6.0.0/16",
        "10.7.0.0/16",
        "10.8.0.0/16",
    ];
    private static readonly LinkName Eth0 = LinkName.Parse("eth0");
    private static readonly DateTimeOffset Noon = new(2026, 11, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-big-").FullName;
    private readonly ActorSystem _system = ActorSystem.Create(
        "big",
        ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, log-dead-letters = off }")
    );
    private readonly WebListener _listener = new();
    private readonly NodeContext _context;

    public SyntheticCluster()
        : this(Hosts, Endpoints) { }

    internal SyntheticCluster(int hosts, int endpoints)
    {
        _context = new(
            GetHostId(1),
            "h1",
            "boot",
            TimeProvider.System,
            new(new HostViewStore(CreateView(endpoints))),
            TimeSpan.Zero,
            static _ => { }
        );
        Populate(_context.ReadModels, hosts);
        foreach (var host in Enumerable.Range(2, hosts - 1))
            SetContainers(host, []);
    }

    public Uri Address => _listener.Address;

    public Uri Link => _listener.Link;

    private ReadModels ReadModels => _context.ReadModels;

    public async Task InitializeAsync()
    {
        await _listener.Open(new Node(_system, _context, _system.ActorOf<RefusingActor>(), 1), _folder);
    }

    public async Task DisposeAsync()
    {
        await _listener.DisposeAsync();
        await _system.Terminate();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Marks a host's next hop as dead or alive.</summary>
    public void SetDead(int host, bool isDead)
    {
        var (peers, hop) = (ReadModels.Peers.Current, new Hop(GetNextHop(host), Eth0));
        ReadModels.Writers.Peers.Current = peers with { Dead = isDead ? peers.Dead.Add(hop) : peers.Dead.Remove(hop) };
    }

    /// <summary>Closes the local host's cluster connection.</summary>
    public void Disconnect(string problem) =>
        ReadModels.Writers.Cluster.Current = ClusterReadModel.Empty with { Problem = problem };

    /// <summary>Removes the routes to all other hosts, as in a cluster that has only L2 networks.</summary>
    public void RemoveRoutes() =>
        ReadModels.Writers.Routes.Current = new(
            ReadModels.Routes.Current.Peers.Clear(),
            [],
            ImmutableSortedDictionary<string, long>.Empty
        );

    public void Rename(int host, string name)
    {
        var catalogue = ReadModels.Catalogue.Current;
        ReadModels.Writers.Catalogue.Current = catalogue with
        {
            Hosts = catalogue.Hosts.SetItem(GetHostId(host), new(name, 1)),
        };
    }

    /// <summary>Publishes another host's containers in the first network, replacing its earlier ones.</summary>
    public void SetContainers(int host, EndpointNames[] names)
    {
        var entries = names.Select(
            (name, n) =>
                new DirectoryEntry(
                    GetHostId(host),
                    EndpointId.From(new Guid(n + 1, (short)host, 4, new byte[8])),
                    GetNetworkId(0),
                    Invariant($"c09e4c92{host:x2}{n:x2}"),
                    name,
                    [new(GetBlock(0, host).First.Offset((ulong)n + 2), BlockLength)],
                    IsJoined: true
                )
        );
        var feed = Feed.Start(new(1, 1), [.. entries.Select(DirectoryItems.Put)]);
        ReadModels.Writers.Directory.Update(directory => directory.With(GetHostId(host), feed));
    }

    private static HostId GetHostId(int host) => new(new Guid(host, 1, 1, new byte[8]));

    private static NetworkId GetNetworkId(int network) => NetworkId.From(new Guid(network + 1, 2, 2, new byte[8]));

    private static Ip GetNextHop(int host) => Ip.Parse("10.0.0.0").Offset((ulong)host);

    private static Prefix GetBlock(int network, int host) =>
        Prefix.Parse(Subnets[network]).GetSubnet(BlockLength, (ulong)host - 1);

    /// <summary>
    /// Builds a network spec. The last network has no parent, the one before it is L2, and the rest are L3.
    /// </summary>
    private static NetworkSpec CreateSpec(int network) =>
        NetworkSpecReader
            .Read(
                new()
                {
                    Name =
                        network == Subnets.Length - 1 ? "alone"
                        : network == Subnets.Length - 2 ? "wire"
                        : Invariant($"net-{network}"),
                    Subnets = [Subnets[network]],
                    Options = (
                        network == Subnets.Length - 1
                            ? []
                            : new Dictionary<string, string>
                            {
                                ["parent"] = "eth0",
                                ["ipvlan_mode"] = network == Subnets.Length - 2 ? "l2" : "l3",
                                ["encrypted"] = network == 1 ? "on" : "off",
                                ["policy"] = network is 1 or 2 ? "closed" : "open",
                            }
                    ).ToImmutableSortedDictionary(StringComparer.Ordinal),
                }
            )
            .Spec!;

    private static HostView CreateView(int endpoints)
    {
        var stamp = new Stamp(Noon, GetHostId(1));
        var view = HostView.Empty.Apply(PersistenceIds.Host, new HostBorn(stamp, GetHostId(1)));
        for (var network = 0; network < Subnets.Length; network++)
        {
            var (id, spec) = (GetNetworkId(network), CreateSpec(network));
            var parent = spec.IsIsolated ? ParentLink.Dummy(Ownership.DummyName(id)) : ParentLink.Given(Eth0);
            view = view.Apply(
                    PersistenceIds.HostNetwork(GetHostId(1), id),
                    new NetworkAttached(stamp, id, spec, parent, Noon)
                )
                .Apply(PersistenceIds.HostNetwork(GetHostId(1), id), new BlockReceived(stamp, GetBlock(network, 1), 1));
        }

        var all = Enumerable.Range(0, endpoints).Select(CreateEndpoint);
        return view with { Endpoints = all.ToSortedMap(e => e.Endpoint, e => e) };
    }

    private static EndpointState CreateEndpoint(int n) =>
        new(
            EndpointId.From(new Guid(n + 1, 3, 3, new byte[8])),
            GetNetworkId(n % Subnets.Length),
            Invariant($"c{n}"),
            [new(GetBlock(n % Subnets.Length, 1).First.Offset((ulong)(n % 60) + 2), BlockLength)],
            n == 77 ? EndpointStage.Failed : EndpointStage.Joined,
            new($"/run/netns/c{n}", (ulong)n, "boot"),
            Eth0,
            n == 77 ? "its namespace no longer exists" : "",
            Noon
        );

    /// <summary>
    /// Populates the read models. The next hop of h3 is always dead. In a large cluster, h4 is also suspect, h5 is
    /// stale, h6's routes are rejected, h7's routes conflict with kernel routes, h8's routes are missing from the
    /// kernel, h9 advertises nothing, and h10 is a clone of h11.
    /// </summary>
    private static void Populate(ReadModels models, int count)
    {
        var hosts = Enumerable.Range(1, count).ToList();
        int FailureCase(int host) => count > MaxSmallClusterHosts || host == 3 ? host : 0;
        models.Writers.Catalogue.Current = new(
            1,
            hosts.Where(h => FailureCase(h) != 10).ToSortedMap(GetHostId, h => new KnownHost(Invariant($"h{h}"), 1)),
            Enumerable
                .Range(0, Subnets.Length)
                .ToSortedMap(GetNetworkId, n => new CatalogueEntry(
                    CreateSpec(n),
                    Noon,
                    hosts
                        .Where(h => FailureCase(h) != 10)
                        .ToPrefixMap(h => GetBlock(n, h), h => new BlockOwner(GetHostId(h), 1))
                ))
        );
        models.Writers.Registration.Current = new(null, 0);
        models.Writers.Cluster.Current = new(
            [
                .. hosts.Select(h => new ClusterMember(
                    GetHostId(FailureCase(h) == 10 ? 11 : h),
                    Invariant($"10.0.0.{h}:4053"),
                    "Up",
                    FailureCase(h) is not (3 or 4),
                    h is 1 or 2 or 5,
                    h == 1,
                    FailureCase(h) == 10 ? "10.0.0.11:4053" : null
                )
                {
                    Version = new(h == 6 ? "1.0" : "1.1.0"),
                }),
            ],
            "10.0.0.1:4053"
        )
        {
            HasVoters = true,
        };
        models.Writers.Peers.Current = new(hosts.ToImmutableDictionary(GetHostId, h => new PeerHealth(
                FailureCase(h) switch
                {
                    4 => PeerState.Suspect,
                    5 => PeerState.Stale,
                    _ => PeerState.Live,
                },
                Noon
            )), [new Hop(GetNextHop(3), Eth0)], "");
        var verdicts = hosts
            .Where(h => h != 1 && FailureCase(h) is not (9 or 10))
            .ToImmutableSortedDictionary(GetHostId, h =>
                Enumerable
                    .Range(0, Subnets.Length - 2)
                    .ToHashMap(n => GetBlock(n, h), n => CreateVerdict(n, h, isRejected: FailureCase(h) == 6))
            );
        models.Writers.Routes.Current = new(
            verdicts,
            [
                .. Enumerable
                    .Range(0, Subnets.Length - 2)
                    .Select(n => new HopAdvertisement(GetNetworkId(n), IpFamily.V4, GetNextHop(1))),
            ],
            ImmutableSortedDictionary<string, long>.Empty
        );
        var routes = models
            .Routes.Current.Advertised.Where(t => t.Verdict.IsAccepted)
            .ToLookup(t => t.Owner, t => t.Verdict.Route!);
        var conflicts = routes[GetHostId(FailureCase(7))]
            .Select(r => ((KernelOp)new AddRoute(r), new KernelFault(FaultClass.Exists, 17, "File exists")))
            .ToImmutableArray();
        models.Writers.Kernel.Current = new(
            ObservedKernel.Empty with
            {
                Routes =
                [
                    .. routes
                        .Where(r => r.Key != GetHostId(FailureCase(7)) && r.Key != GetHostId(FailureCase(8)))
                        .SelectMany(r => r),
                ],
            },
            count > MaxSmallClusterHosts ? [new([GetNetworkId(2)], "parent eth0 is down: ip link set eth0 up")] : [],
            conflicts,
            0
        );
    }

    private static RouteVerdict CreateVerdict(int network, int host, bool isRejected) =>
        isRejected
            ? new(
                GetNetworkId(network),
                null,
                new(RejectCodes.NextHop, "the next hop is not on-link", GetNextHop(host))
            )
            : new(GetNetworkId(network), Route.ToPeer(GetBlock(network, host), GetNextHop(host), Eth0), null);

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private sealed class RefusingActor : UntypedActor
    {
        protected override void OnReceive(object message) =>
            Sender.Tell(new Refusal(RefusalCodes.NotReady, RefusalText));
    }
}
