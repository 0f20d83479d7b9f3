using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// At least one sample of each cluster message type. The expected bytes are in ClusterSamples.Bytes.cs.
/// </summary>
internal static partial class ClusterSamples
{
    public static readonly HostId Host = HostId.Parse("a0a1a2a3a4a5a6a7a8a9aaabacadaeaf");
    public static readonly HostId OtherHost = HostId.Parse("b0b1b2b3b4b5b6b7b8b9babbbcbdbebf");
    public static readonly NetworkId Network = NetworkId.Parse("c0c1c2c3c4c5c6c7c8c9cacbcccdcecf");
    public static readonly NetworkId OtherNetwork = NetworkId.Parse("d0d1d2d3d4d5d6d7d8d9dadbdcdddedf");
    public static readonly DateTimeOffset Time = DateTimeOffset.FromUnixTimeMilliseconds(1_800_000_000_123);
    public static readonly Stamp At = new(Time, Host);

    public static readonly NetworkSpec FullSpec = new(
        "web",
        IpvlanMode.L3S,
        IpvlanFlag.Vepa,
        Internal: true,
        new("eth0.10", Texts(("h2", "ens5.10"), ("h1", "auto"))),
        [
            new(
                Prefix.Parse("10.1.0.0/16"),
                Ip.Parse("10.1.0.1"),
                Prefix.Parse("10.1.128.0/17"),
                ImmutableSortedDictionary<string, Ip>
                    .Empty.Add("router", Ip.Parse("10.1.0.2"))
                    .Add("dns", Ip.Parse("10.1.0.3")),
                IsDefault: true
            ),
            new(
                Prefix.Parse("2001:db8::/64"),
                null,
                null,
                ImmutableSortedDictionary<string, Ip>.Empty,
                IsDefault: false
            ),
        ],
        WantsDefaultSubnet: true,
        new(9000, 27, 120, OriginateAlways: true),
        Texts(("parent", "eth0.10"), ("ipvlan_mode", "l3s")),
        Texts(("owner", "München"), ("", ""))
    );

    public static readonly NetworkSpec MinimalSpec = new(
        "n",
        IpvlanMode.L2,
        IpvlanFlag.Bridge,
        Internal: false,
        ParentChoice.None,
        [],
        WantsDefaultSubnet: false,
        NetworkSettings.Default,
        ImmutableSortedDictionary<string, string>.Empty,
        ImmutableSortedDictionary<string, string>.Empty
    );

    public static readonly Catalogue FullCatalogue = new(
        42,
        SortedMap<HostId, KnownHost>.Empty.Add(Host, new("h1", 0)).Add(OtherHost, new("h2", 0)),
        SortedMap<NetworkId, CatalogueEntry>
            .Empty.Add(
                Network,
                new(
                    FullSpec,
                    Time,
                    PrefixMap<BlockOwner>
                        .Empty.Add(Prefix.Parse("10.1.0.0/26"), new(OtherHost, 1))
                        .Add(Prefix.Parse("10.1.0.64/26"), new(Host, 2))
                        .Add(Prefix.Parse("10.1.0.128/26"), new(OtherHost, 3))
                        .Add(Prefix.Parse("2001:db8::40/122"), new(Host, 300))
                )
            )
            .Add(OtherNetwork, new(MinimalSpec, DateTimeOffset.UnixEpoch, PrefixMap<BlockOwner>.Empty))
    );

    public static readonly FeedChange FullPut = new(
        Octets.CopyFrom(Convert.FromHexString("c0c1c2c3c4c5c6c7c8c9cacbcccdcecf0a0100401a")),
        Octets.CopyFrom(Convert.FromHexString("08021204c0a8010a"))
    );
    public static readonly FeedDigest FullDigest = new(new(7, 300), 2, FeedContent.Empty.With([FullPut]).Hash);

    public static readonly MembershipReport FullReport = new(Host, OtherHost.Value, 2, 300)
    {
        KnownHosts = [Host, OtherHost],
        ReachableCount = 3,
        Registry = OtherHost,
        OldestMember = "akka.tcp://ipvland@10.0.0.1:4053",
        Vote = OtherHost,
        IsPristine = true,
        InstanceId = -5,
        RecipientIsMember = true,
    };

    public static readonly Leadership Leader = new(OtherHost.Value, 2, 3, -5, 300, [Host]);

    public static readonly object[] All =
    [
        new RegisterHostRequest(At, "h1"),
        new RegisterHostRequest(At, "h1", 7, 300, MustConfirm: true, OtherHost.Value),
        new CreateNetworkRequest(At, Network, FullSpec, [Prefix.Parse("192.168.1.0/24"), Prefix.Parse("fd00::/8")]),
        new CreateNetworkRequest(At, Network, MinimalSpec, []),
        new RemoveNetworkRequest(At, Network),
        new ClaimBlockRequest(At, Network, Prefix.Parse("10.1.0.0/16"), Ip.Parse("10.1.0.9")),
        new ClaimBlockRequest(At, Network, Prefix.Parse("2001:db8::/64"), null),
        new HostKnown(Host),
        new HostKnown(Host, 300, 7),
        new NetworkGranted(Network, FullSpec, Time, 300),
        new NetworkGone(Network),
        new BlockGranted(Network, Prefix.Parse("10.1.0.64/26"), 3),
        new BlockGranted(Network, Prefix.Parse("::/0"), long.MaxValue),
        new RegistryRefused(new(RefusalCodes.SubnetTaken, "--subnet 10.1.0.0/16 overlaps network db.")),
        new SurrenderRequest(Network),
        new BlocksSurrendered(Network, Host, null),
        new BlocksSurrendered(Network, Host, new(RefusalCodes.NetworkInUse, "")),
        new CatalogueRequest(),
        new CatalogueUpdate(FullCatalogue),
        new CatalogueUpdate(Catalogue.Empty),
        new CatalogueUpdate(
            Catalogue.Empty with
            {
                Version = 1,
                Hosts = Catalogue.Empty.Hosts.Add(Host, new("h1", 7)),
            }
        ),
        new CatalogueUpdate(
            Catalogue.Empty with
            {
                Networks = Catalogue.Empty.Networks.Add(
                    OtherNetwork,
                    new(MinimalSpec, DateTimeOffset.UnixEpoch, PrefixMap<BlockOwner>.Empty, 300)
                ),
            }
        ),
        .. HostReportParts.Split(
            new(
                Host,
                Catalogue.Empty with
                {
                    Version = 1,
                    Hosts = Catalogue.Empty.Hosts.Add(Host, new("h1", 7)),
                },
                SortedMap<NetworkId, Holding>.Empty
            )
        ),
        new ClaimBlockRequest(At, Network, Prefix.Parse("2001:db8::/64"), null, 300),
        new ReleaseBlocksRequest(
            At,
            Network,
            [new(Prefix.Parse("10.1.0.64/26"), 3), new(Prefix.Parse("2001:db8::9/128"), 300)]
        ),
        new BlocksReleased(Network),
        new ForgetHostRequest(At, OtherHost),
        new LeaveClusterRequest(At),
        new HostGone(OtherHost),
        new BlocksSurrendered(Network, Host, null) { Claims = [new(Prefix.Parse("10.1.0.64/26"), 3)] },
        new RecallRequest(Network, Ip.Parse("10.1.0.9")),
        new LendRequest(Network, Ip.Parse("10.1.0.9"), OtherHost, 5),
        new AddressLoan(Network, Ip.Parse("10.1.0.9"), 5, null),
        new AddressLoan(Network, Ip.Parse("2001:db8::9"), 5, new(RefusalCodes.AddressInUse, "")),
        new CatalogueUpdate(
            new(
                43,
                Catalogue.Empty.Hosts,
                SortedMap<NetworkId, CatalogueEntry>.Empty.Add(
                    OtherNetwork,
                    new(
                        MinimalSpec,
                        Time,
                        PrefixMap<BlockOwner>.Empty.Add(Prefix.Parse("10.1.0.9/32"), new(Host, 5)),
                        300
                    )
                )
            )
        ),
        new FeedUpdate(
            new(
                FeedId.Routes(Host),
                FullDigest,
                299,
                1,
                3,
                [FullPut, new(Octets.CopyFrom([1, 2, 3]), null), new(Octets.CopyFrom([]), null)]
            )
        ),
        new FeedUpdate(FeedPart.Announcement(FeedId.Catalogue, FeedDigest.None)),
        new GossipedDigest(FullDigest),
        GossipedDigest.None,
        GossipedDigestKey.Of(FeedId.Routes(Host)),
        new HostKnown(Host, 300, 7, Time),
        new CreateNetworkRequest(
            At,
            Network,
            MinimalSpec with
            {
                Parents = ParentChoice.None with { Name = "eth1", InContainer = true },
            },
            []
        ),
        new FeedRequest(FeedId.Routes(Host), new(7, 299), new(7, 300)),
        new HostKnown(Host, 300, 7) { Cluster = OtherHost.Value, Term = 2 },
        new MembershipQuestion(FullReport, TimeSpan.FromSeconds(2.5)),
        new MembershipAnswer(new(Host, default, 0, 0), TimeSpan.Zero),
        new ChangeAccessRequest(At, "ops", IsRevoked: true),
        new AccessChanged(7),
        new CreateNetworkRequest(At, Network, MinimalSpec, [])
        {
            Pools = new([new(Prefix.Parse("10.9.0.0/16"), 24), new(Prefix.Parse("fd00::/48"), 64)]),
        },
        new RecoverNetworkRequest(At, Network, NetworkId.From(Host.Value)),
        new HostReportRequest(1),
        new RegisterHostRequest(At, "h1") { Cluster = Host.Value, NeedsMerge = true },
        new CatalogueUpdate(
            Catalogue.Empty with
            {
                Cluster = Host.Value,
                RecordsRemovals = true,
                Tombstones = Tombstones.Create([
                    new RemovedNetwork(Network, "web", At.At),
                    new ReplacedNetwork(Network, NetworkId.From(Host.Value)),
                    new RemovedHost(Host, 2),
                    new LiftedRevocation("ops", At.At),
                    new MergedCluster(Host.Value),
                ]),
                Conflicts = [new(ConflictKind.Block, Network, [Prefix.Parse("10.1.0.0/26")], [Host], "text", "advice")],
            }
        ),
        new RelayRequest(
            new(new(new("akka.tcp", "ipvland", "10.0.0.9", 4053), -5), "relays", 9) { IsAgent = true },
            7,
            300,
            FullDigest
        ),
        new RelayReply(new(301, 300, [FeedPart.Announcement(FeedId.Roster, FullDigest)]) { IsFirst = true }),
        new RelayGone(-5),
        new FailureNotice(Host),
        new DetourQuestion([new("akka.tcp", "ipvland", "10.0.0.1", 4053)], TimeSpan.FromSeconds(1)),
        new DetourAnswer([new("akka.tcp", "ipvland", "10.0.0.1", 4053)]),
        new MembershipAnswer(
            new(Host, default, 1, 2)
            {
                IsAgent = true,
                IsFull = true,
                Referrals = ["akka.tcp://ipvland@10.0.0.1:4053"],
            },
            TimeSpan.Zero
        ),
        new CreateJoinTokenRequest(At, "ab", 60, "h2"),
        new RevokeJoinTokenRequest(At, "ab"),
        new ListJoinTokensRequest(At),
        new EnrolHostRequest(At, "h2", "cd", "ab"),
        new JoinTokenList([new(At, "ab", Time, "h2")]),
        new HostQueryRefused(new("busy", "x")),
        new UpdateNetworkRequest(At, Network, MinimalSpec with { Revision = 3 }, IsDryRun: true),
        new PrepareUpdateRequest(Network, MinimalSpec, IsDryRun: true),
        new NetworkStatusQuery(Network),
        new NetworkStatus("ready", "x", "eth0", 2, 3),
        new WhoisQuery(new("db", Time, 5)),
        new WhoisReply(
            new([
                new(EndpointId.From(Host.Value), Network, "e", [Ip.Parse("10.1.0.9")], Time, "docker")
                {
                    Name = "db",
                    Runtime = "r",
                    ContainerId = "c",
                    RuntimeNetwork = "m",
                    NetworkName = "n",
                    State = "removed",
                    Until = Time,
                    EndedBy = "u",
                },
            ])
            {
                HasMore = true,
                CompactedUntil = Time,
                HasUnreadable = true,
            }
        ),
        .. Tracing.TraceSamples.Messages,
        new MembershipAnswer(new(Host, default, 0, 0) { Voters = [Host, OtherHost] }, TimeSpan.Zero),
        new ReplicaPacket([8, 1]),
        new VoterQuestion(Leader, OtherHost.Value),
        new VoterAnswer(
            new(
                Host,
                new()
                {
                    Group = new(OtherHost.Value, 2, Host.Value),
                    Seat = OtherHost.Value,
                    Voters = [new(Host, OtherHost.Value)],
                    End = (3, 300),
                    Failure = "x",
                }
            )
            {
                Intent = VoterIntent.Leave,
                IsEligible = true,
                KeepsOneVoter = true,
                CatalogueVersion = 7,
                Leadership = Leader,
            }
        ),
        new RecordCredentialRequest(Credential, IsRenewal: true),
        new CatalogueUpdate(Catalogue.Empty with { Credentials = Catalogue.Empty.Credentials.Add("ab", Credential) }),
        new ChangePolicyRequest(new ChangePolicy(At, ["any shop/web 443/tcp"], ["shop shop all"], Prunes: true)),
        new CatalogueUpdate(Catalogue.Empty with { Policy = Domain.Policy.RuleSet.Create(2, 7, ["shop shop all"]) }),
        new DenialsReply(
            [new(Ip.Parse("10.1.0.2"), Ip.Parse("10.1.0.3"), new(6, 22, 22), true, 3, TimeSpan.FromSeconds(2))],
            HasMore: true
        ),
        new DenialsQuery(),
        new DenialsReply(
            [
                new(Ip.Parse("192.0.2.1"), Ip.Parse("10.1.0.3"), new(112, 0, 65535), false, 30, TimeSpan.Zero)
                {
                    Kind = Domain.Policy.DenialKind.Clients,
                    Summary = "any@internet",
                    SummaryCount = 20,
                    Recorder = Holder.Endpoint,
                    Last = Time,
                },
            ],
            HasMore: false
        ),
        new HoldersQuery([new(Ip.Parse("10.1.0.2"), Time)]),
        new HoldersReply([new(Holder, Time, Time.AddSeconds(5)), new(Holder, Time, null)]),
        new MembershipAnswer(new(Host, default, 0, 0), TimeSpan.Zero) { HasMoved = true },
        new WhoisQuery(new("10.1.0.0/24", Time) { Until = Time.AddDays(1) }),
        new PastEndpointsQuery(Time),
        new PastEndpointsReply(new([Holder]) { CompactedUntil = Time, HasUnreadable = true }),
        new PastRegistryQuery(Time),
        new PastRegistryReply(
            new()
            {
                Networks = new[] { Network }.ToSortedMap(id => id, _ => FullSpec),
                Hosts = new[] { Host }.ToSortedMap(id => id, _ => "h1"),
                Policy = Domain.Policy.RuleSet.Create(2, 7, ["shop shop all"]),
                CompactedUntil = Time,
                Recovered = Time.AddSeconds(1),
                HasUnreadable = true,
            }
        ),
        new EventsQuery(
            new(new(Time, Time.AddSeconds(1)))
            {
                IsRegistry = true,
                Networks = [Network],
                Endpoint = "db",
                After = 3,
                Limit = 4,
            }
        ),
        new EventsReply(
            new(
                [
                    new("1-a", Time, Host, "host", 2, "n", "t", "{}")
                    {
                        Network = Network,
                        Endpoint = Holder.Endpoint,
                        Caller = "c",
                    },
                ],
                Position: 5,
                HasMore: true
            )
            {
                CompactedUntil = Time,
            }
        ),
        new CertificateQuery(),
        new CertificateReply(Time),
        new CertificateReply(Expires: null),
        new MacQuery("02:00:5e:00:53:02", Claimant: null),
        new MacQuery("02:00:5e:00:53:02", new HostId(Guid.AllBitsSet)),
        new MacReply("endpoint web", [new HostId(Guid.AllBitsSet)]),
        new HostReportRequest(0) { MergingHost = Host },
        new RegistryVersionRequest(At),
        new RelayReply(new(302, 301, []), new(-5, Time)),
        new FlowsQuery(null),
        new FlowsReply(
            [
                new(Ip.Parse("10.1.0.2"), Ip.Parse("10.1.0.3"), new(6, 22, 22), true, 3, 0, IsFromServer: true),
                new(Ip.Parse("fd00::2"), Ip.Parse("fd00::3"), new(1, 0, 65535), false, 1, null, IsFromServer: false),
            ],
            [Ip.Parse("10.1.0.3")],
            ["gap"]
        ),
        new TrafficQuery(Holder.Network),
        new TrafficReply([new("id", "web", "shop", "h1") { ReceivedBytes = 1, Drops = 2 }], ["gap"]),
    ];

    private static DirectoryEntry Holder =>
        new(
            default,
            EndpointId.Parse(new string('e', 32)),
            NetworkId.Parse(new string('a', 32)),
            "job",
            new() { Service = "backup" },
            [InterfaceAddress.Parse("10.1.0.2/24")],
            IsJoined: true
        );

    private static CredentialIssued Credential => new(At, "ci", "client", "lab", "ab", "cd", Time);

    private static ImmutableSortedDictionary<string, string> Texts(params (string Key, string Value)[] pairs) =>
        pairs.ToImmutableSortedDictionary(p => p.Key, p => p.Value);
}
