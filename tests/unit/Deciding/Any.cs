using System.Collections.Immutable;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Deciding;

/// <summary>
/// Generates every kind of command and event. Hosts, networks, endpoints and addresses come from small sets so that
/// they often collide.
/// </summary>
internal static class Any
{
    private static readonly Gen<Domain.Deciding.Stamp> Stamp = Gen.Select(
        Gen.Int[0, 100],
        OneOf(HostA, HostB),
        (s, h) => At(s, h)
    );
    private static readonly Gen<NetworkId> Network = OneOf(
        Support.Domains.Network('1'),
        Support.Domains.Network('2'),
        Support.Domains.Network('3')
    );
    private static readonly Gen<EndpointId> Endpoint = Gen.Int[1, 6].Select(n => Support.Domains.Endpoint(n));
    private static readonly Gen<NetworkSpec> Spec = OneOf(
        Support.Domains.Spec("10.1.0.0/28 2001:db8::/125", "parent=eth0", name: "a"),
        Support.Domains.Spec("10.1.0.0/28 10.2.0.0/30", "parent=eth0 ipvlan_mode=l3", name: "b"),
        Support.Domains.Spec("", name: "c"),
        Support.Domains.Spec("10.3.0.0/31", name: "a")
    );

    private static readonly Gen<Prefix> Block = OneOf(
            "10.1.0.0/32",
            "10.1.0.2/32",
            "10.1.0.4/30",
            "10.2.0.2/32",
            "2001:db8::/128",
            "2001:db8::2/128",
            "2001:db8::4/126"
        )
        .Select(t => P(t));
    private static readonly Gen<Prefix> Subnet = OneOf(P("10.1.0.0/28"), P("10.2.0.0/30"), P("2001:db8::/125"));
    private static readonly Gen<Ip> Address = OneOf(
            "10.1.0.1",
            "10.1.0.2",
            "10.1.0.3",
            "10.1.0.5",
            "10.2.0.2",
            "2001:db8::2",
            "2001:db8::5"
        )
        .Select(t => I(t));
    private static readonly Gen<ParentLink> Parent = OneOf(
        ParentLink.Given(Link("eth0")),
        ParentLink.InContainer(Link("eth0")),
        ParentLink.Dummy(Link("di-111111111111")),
        ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10))
    );

    private static readonly Gen<Sandbox> Sandbox = OneOf(
        new Sandbox("/run/netns/a", 1, "boot"),
        new Sandbox("/run/netns/a", 2, "boot")
    );
    private static readonly Gen<LinkName> Interface = OneOf(Link("eth0"), Link("eth1"));
    private static readonly Gen<ImmutableArray<InterfaceAddress>> Addresses = Address
        .Array[0, 2]
        .Select(a => a.Select(i => new InterfaceAddress(i, 28)).ToImmutableArray());
    private static readonly Gen<long> Epoch = Gen.Long[1, 9];
    private static readonly Gen<long> LastSeenEpoch = Gen.Long[0, 20];

    public static readonly Gen<RegistryCommand> RegistryCommand = Gen.OneOf(
        Gen.Select(Stamp, Network, Spec, RegistryCommand (s, n, spec) =>
            new ReserveUpdate(s, n, spec, IsDryRun: false)
        ),
        Gen.Select(Stamp, Network, Spec, RegistryCommand (s, n, spec) => new RedefineNetwork(s, n, spec)),
        Gen.Select(Stamp, OneOf("h1", "h2"), Epoch, RegistryCommand (s, n, i) => new RegisterHost(s, n, i)),
        Gen.Select(Stamp, OneOf(HostA, HostB), RegistryCommand (s, h) => new ForgetHost(s, h)),
        Gen.Select(Stamp, OneOf(default, HostA.Value, HostB.Value), Epoch, RegistryCommand (s, c, t) =>
            new InitializeCluster(s, c, t, HostA.Value)
        ),
        Gen.Select(Stamp, OneOf("ci", "ops"), RegistryCommand (s, h) => new RevokeAccess(s, h)),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryCommand (s, f) =>
            new RecordCredential(new(s, "ci", "client", "", f, f, s.At.AddDays(1)), IsRenewal: false)
        ),
        Gen.Select(Stamp, OneOf("a b all", "b a all"), Gen.Bool, RegistryCommand (s, rule, prunes) =>
            new ChangePolicy(s, [rule], ["a b all"], prunes)
        ),
        Gen.Select(Stamp, OneOf("ci", "ops"), RegistryCommand (s, h) => new AllowAccess(s, h)),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryCommand (s, h) =>
            new CreateJoinToken(s, h, TimeSpan.FromDays(1), "")
        ),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryCommand (s, id) => new RevokeJoinToken(s, id)),
        Gen.Select(Stamp, OneOf("h1", "h2"), RegistryCommand (s, name) => new EnrolHost(s, name, "key", "ab")),
        Gen.Select(Stamp, Epoch, RegistryCommand (s, v) => new BeginRegistryRecovery(s, "restored", v)),
        Stamp.Select(RegistryCommand (s) => new ApplyRegistryMerge(s, RegistryDecider.Initial, [])),
        Gen.Select(Stamp, Network, RegistryCommand (s, n) =>
            new RecoverNetwork(s, n, NetworkId.From(Guid.NewGuid()), 1)
        ),
        Gen.Select(Stamp, Network, Spec, Block.Array[0, 2], RegistryCommand (s, n, spec, excluded) =>
            new ReserveNetwork(s, n, spec, [.. excluded])
        ),
        Gen.Select(Stamp, Network, Epoch, RegistryCommand (s, n, e) => new FreeNetworkName(s, n, e))
    );

    public static readonly Gen<RegistryEvent> RegistryEvent = Gen.OneOf(
        Gen.Select(Stamp, Network, Network, RegistryEvent (s, n, by) =>
            new TombstoneRecorded(s, new ReplacedNetwork(n, by))
        ),
        Gen.Select(Stamp, Epoch, RegistryEvent (s, n) => new VersionsSkipped(s, n)),
        Stamp.Select(RegistryEvent (s) => new ConflictsChanged(s, [])),
        Stamp.Select(RegistryEvent (s) => new RegistryBaseline(s, RegistryDecider.Initial with { Term = 9 })),
        Gen.Select(Stamp, OneOf(HostA, HostB), RegistryEvent (s, h) =>
            new HostRegistered(s, h, "h1") { CanVote = h == HostA }
        ),
        Gen.Select(Stamp, OneOf(HostA, HostB), RegistryEvent (s, h) => new HostForgotten(s, h)),
        Gen.Select(Stamp, OneOf(HostA.Value, HostB.Value), Epoch, RegistryEvent (s, c, t) =>
            new ClusterFounded(s, c, t)
        ),
        Gen.Select(Stamp, OneOf("ci", "ops"), RegistryEvent (s, h) => new AccessRevoked(s, h)),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryEvent (s, f) =>
            new CredentialIssued(s, "ci", "client", "", f, f, s.At.AddDays(1))
        ),
        Gen.Select(Stamp, Epoch, RegistryEvent (s, n) => new PolicyChanged(s, 1, n, ["a b all"], ["b a all"])),
        Gen.Select(Stamp, OneOf("ci", "ops"), RegistryEvent (s, h) => new AccessAllowed(s, h)),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryEvent (s, h) => new JoinTokenCreated(s, h, s.At.AddDays(1), "")),
        Gen.Select(Stamp, OneOf("ab", "cd"), RegistryEvent (s, id) => new JoinTokenRevoked(s, id)),
        Gen.Select(Stamp, OneOf("h1", "h2"), RegistryEvent (s, name) => new HostEnrolled(s, name, "key", "ab")),
        Gen.Select(Stamp, Epoch, RegistryEvent (s, v) => new RegistryDoubted(s, "restored", v)),
        Gen.Select(Stamp, Epoch, RegistryEvent (s, v) => new TestimonyAdopted(s, HostB, v)),
        Gen.Select(Stamp, Epoch, RegistryEvent (s, n) => new RegistryTrusted(s, n)),
        Gen.Select(Stamp, Network, Spec, RegistryEvent (s, n, spec) => new NetworkNameReserved(s, n, spec)),
        Gen.Select(Stamp, Network, Spec, RegistryEvent (s, n, spec) => new NetworkRedefined(s, n, spec)),
        Gen.Select(Stamp, Network, Epoch, RegistryEvent (s, n, e) => new NetworkNameFreed(s, n, e))
    );

    public static readonly Gen<NetworkCommand> NetworkCommand = Gen.OneOf(
        Gen.Select(Stamp, Spec, NetworkCommand (s, spec) => new UpdateNetwork(s, spec with { Revision = 1 })),
        Gen.Select(Stamp, Network, Spec, NetworkCommand (s, n, spec) => new CreateNetwork(s, n, spec)),
        Gen.Select(
            Stamp,
            Subnet,
            Address,
            Gen.Bool,
            LastSeenEpoch,
            NetworkCommand (s, p, a, hasAddress, lastSeenEpoch) => Claim(s, p, hasAddress ? a : null, lastSeenEpoch)
        ),
        Gen.Select(Stamp, Subnet, LastSeenEpoch, NetworkCommand (s, p, lastSeenEpoch) =>
            Claim(s, p, null, lastSeenEpoch)
        ),
        Gen.Select(Stamp, Block, Epoch, NetworkCommand (s, b, e) =>
            new ReleaseBlocks(s, [new(b, e), new(b, e), new(b, e + 1)])
        ),
        Gen.Select(Stamp, OneOf(HostA, HostB), NetworkCommand (s, h) => new TakeBlocks(s, h)),
        Gen.Select(Stamp, Subnet, Address, NetworkCommand (s, p, a) => new OfferAddress(s, Claim(s, p, a, 0))),
        Gen.Select(Stamp, Address, Epoch, NetworkCommand (s, a, e) => new LendAddress(s, a, e)),
        Gen.Select(Stamp, Address, Epoch, NetworkCommand (s, a, e) => new ReturnAddress(s, a, e)),
        Gen.Select(Stamp, Address, Stamp, Epoch, NetworkCommand (s, a, from, e) =>
            new TransferAddress(s, a, new(from.Host, e))
        ),
        Stamp.Select(NetworkCommand (s) => new CloseOffers(s)),
        Stamp.Select(NetworkCommand (s) => new ApplyNetworkMerge(s, NetworkDecider.Initial, [])),
        Stamp.Select(NetworkCommand (s) => new RemoveNetwork(s))
    );

    public static readonly Gen<NetworkEvent> NetworkEvent = Gen.OneOf(
        Gen.Select(Stamp, Block, Epoch, NetworkEvent (s, b, e) => new ClaimRecovered(s, b, s.Host, e)),
        Gen.Select(Stamp, Spec, NetworkEvent (s, spec) => new NetworkUpdated(s, spec with { Revision = 1 })),
        Gen.Select(Stamp, Epoch, NetworkEvent (s, e) => new ClaimsMerged(s, s.Host, e)),
        Gen.Select(Stamp, Block, Epoch, NetworkEvent (s, b, e) => new BlockContested(s, b, new([new(b, s.Host, e)]))),
        Gen.Select(Stamp, Block, NetworkEvent (s, b) => new ContestResolved(s, b)),
        Gen.Select(Stamp, Network, Spec, NetworkEvent (s, n, spec) => new NetworkCreated(s, n, spec)),
        Gen.Select(Stamp, Block, Epoch, NetworkEvent (s, b, e) => new BlockClaimed(s, b, s.Host, e)),
        Gen.Select(Stamp, Block, Epoch, NetworkEvent (s, b, e) => new BlockReleased(s, b, e)),
        Gen.Select(Stamp, Epoch, NetworkEvent (s, e) => new EpochsSkipped(s, e)),
        Gen.Select(Stamp, Block, Epoch, NetworkEvent (s, b, e) => new BlockFenced(s, b, s.Host, e)),
        Gen.Select(Stamp, Address, Epoch, NetworkEvent (s, a, e) => new LoanOffered(s, a, HostA, HostB, e)),
        Gen.Select(Stamp, Address, Epoch, NetworkEvent (s, a, e) => new AddressLent(s, a, HostA, HostB, e)),
        Gen.Select(Stamp, Address, Epoch, NetworkEvent (s, a, e) =>
            new AddressReturned(s, a, e) { ByForce = e % 2 == 0 }
        ),
        Stamp.Select(NetworkEvent (s) => new OwnershipBaseline(s, NetworkDecider.Initial with { LastEpoch = 9 })),
        Stamp.Select(NetworkEvent (s) => new NetworkRemoved(s))
    );

    public static readonly Gen<HostNetworkCommand> HostNetworkCommand = Gen.OneOf(
        Gen.Select(Stamp, Spec, HostNetworkCommand (s, spec) => new PrepareUpdate(s, spec, "h1")),
        Gen.Select(Stamp, Spec, HostNetworkCommand (s, spec) =>
            new ApplyUpdate(s, spec with { Revision = 1 }, ParentLink.Given(Link("eth0")), "h1")
        ),
        Gen.Select(Stamp, Address, Epoch, HostNetworkCommand (s, a, e) => new RecordLoan(s, a, HostB, e)),
        Gen.Select(Stamp, Network, Spec, Parent, HostNetworkCommand (s, n, spec, p) =>
            new AttachNetwork(s, n, spec, p, Noon)
        ),
        Gen.Select(Stamp, Block, Epoch, HostNetworkCommand (s, b, e) => new ReceiveBlock(s, b, e)),
        Gen.Select(
            Stamp,
            Endpoint,
            Address,
            Gen.Int[0, 3],
            Address.Array[0, 2],
            HostNetworkCommand (s, e, a, variant, excluded) =>
                new AllocateAddresses(
                    s,
                    e,
                    $"web-{e.Short[..8]}",
                    variant switch
                    {
                        0 => RequestedAddresses.OnePerFamily(null, null),
                        1 => RequestedAddresses.OnePerFamily(a.IsV4 ? a : null, a.IsV6 ? a : null),
                        _ =>
                        [
                            RequestedAddresses.ForFamily(a.Family, null),
                            Prefix.Single(a),
                            RequestedAddresses.ForFamily(a.Family, null),
                        ],
                    },
                    [.. excluded],
                    [],
                    TimeSpan.FromSeconds(30)
                )
        ),
        Gen.Select(Stamp, Endpoint, Address, Gen.Bool, HostNetworkCommand (s, e, a, hasAddress) =>
            new AllocateAddresses(
                s,
                e,
                $"web-{e.Short[..8]}",
                [RequestedAddresses.ForFamily(a.Family, hasAddress ? a : null)],
                [],
                [],
                TimeSpan.FromSeconds(30)
            )
            {
                IsReservation = true,
            }
        ),
        Gen.Select(Stamp, Endpoint, Address, HostNetworkCommand (s, e, a) =>
            new AllocateAddresses(s, e, $"web-{e.Short[..8]}", [Prefix.Single(a)], [], [], TimeSpan.FromSeconds(30))
            {
                ConsumesReservation = true,
            }
        ),
        Stamp.Select(
            HostNetworkCommand (s) => new RenewLease(s, Dhcp.DhcpSamples.Sample, Dhcp.DhcpSamples.Sample.Term)
        ),
        Stamp.Select(HostNetworkCommand (s) => new LoseLease(s, Dhcp.DhcpSamples.Sample, "expired")),
        Gen.Select(Stamp, Endpoint, HostNetworkCommand (s, e) => new RegainLease(s, e, Dhcp.DhcpSamples.Sample)),
        Gen.Select(Stamp, Address, HostNetworkCommand (s, a) => new ReleaseReservation(s, a)),
        Gen.Select(Stamp, OneOf("a", "b"), HostNetworkCommand (s, k) => new BindNetwork(s, k, true)),
        Stamp.Select(HostNetworkCommand (s) => new UnbindNetwork(s)),
        Stamp.Select(HostNetworkCommand (s) => new UnbindNetwork(s) { IsDeferred = true }),
        Stamp.Select(HostNetworkCommand (s) => new ConfirmBinding(s)),
        Gen.Select(Stamp, Endpoint, HostNetworkCommand (s, e) =>
            new ReleaseAddresses(s, e) { Identity = $"endpoint/{e.Short}" }
        ),
        Gen.Select(Stamp, Block.Array[0, 7], HostNetworkCommand (s, b) =>
            new SurrenderIdle(s, [.. b], TimeSpan.FromSeconds(30), [.. b.Take(1)])
        ),
        Gen.Select(Stamp, Block, Epoch, HostNetworkCommand (s, b, e) => new LoseBlock(s, b, e)),
        Gen.Select(Stamp, Address, Epoch, HostNetworkCommand (s, a, e) => new LendOutAddress(s, a, HostB, e, [])),
        Gen.Select(Stamp, Address, Epoch, HostNetworkCommand (s, a, e) => new TakeBackAddress(s, a, e)),
        Stamp.Select(HostNetworkCommand (s) => new SurrenderBlocks(s)),
        Stamp.Select(HostNetworkCommand (s) => new DetachNetwork(s))
    );

    public static readonly Gen<HostNetworkEvent> HostNetworkEvent = Gen.OneOf(
        Gen.Select(Stamp, Network, Spec, Parent, HostNetworkEvent (s, n, spec, p) =>
            new NetworkAttached(s, n, spec, p, Noon)
        ),
        Gen.Select(Stamp, Parent, HostNetworkEvent (s, p) => new ParentLinkCreated(s, p)),
        Gen.Select(Stamp, Block, Epoch, HostNetworkEvent (s, b, e) => new BlockReceived(s, b, e)),
        Stamp.Select(HostNetworkEvent (s) => new NetworkBaseline(s, HostNetworkDecider.Initial)),
        Gen.Select(Stamp, Address, Endpoint, HostNetworkEvent (s, a, e) =>
            new AddressAllocated(s, a, e, "web", AddressKind.Dynamic)
        ),
        Gen.Select(Stamp, Address, Endpoint, HostNetworkEvent (s, a, e) =>
            new AddressAllocated(s, a, e, "reserved", AddressKind.Reserved)
        ),
        Gen.Select(Stamp, OneOf("a", "b"), HostNetworkEvent (s, k) => new NetworkBound(s, k, true)),
        Stamp.Select(HostNetworkEvent (s) => new NetworkUnbound(s)),
        Gen.Select(Stamp, Endpoint, HostNetworkEvent (s, e) =>
            new AddressAllocated(s, Dhcp.DhcpSamples.Sample.Address.Address, e, "leased", AddressKind.Dynamic)
            {
                Lease = Dhcp.DhcpSamples.Sample,
            }
        ),
        Gen.Select(Stamp, Address, Endpoint, HostNetworkEvent (s, a, e) =>
            new LeaseRenewed(s, a, e, Dhcp.DhcpSamples.Sample.Term)
        ),
        Gen.Select(Stamp, Address, Endpoint, HostNetworkEvent (s, a, e) => new LeaseLost(s, a, e, "expired")),
        Gen.Select(Stamp, Endpoint, HostNetworkEvent (s, e) => new LeaseRegained(s, e, Dhcp.DhcpSamples.Sample)),
        Gen.Select(Stamp, Spec, HostNetworkEvent (s, spec) =>
            new NetworkUpdateApplied(s, spec, ParentLink.Given(Link("eth0")))
        ),
        Gen.Select(Stamp, Address, Endpoint, HostNetworkEvent (s, a, e) => new AddressReleased(s, a, e)),
        Gen.Select(Stamp, Block, Epoch, HostNetworkEvent (s, b, e) => new BlockSurrendered(s, b, e)),
        Gen.Select(Stamp, Block, Epoch, HostNetworkEvent (s, b, e) => new BlockLost(s, b, e)),
        Gen.Select(Stamp, Address, Epoch, HostNetworkEvent (s, a, e) => new AddressLentOut(s, a, HostB, e)),
        Gen.Select(Stamp, Address, Epoch, HostNetworkEvent (s, a, e) => new AddressCameBack(s, a, e)),
        Stamp.Select(HostNetworkEvent (s) => new NetworkDetached(s))
    );

    public static readonly Gen<EndpointCommand> EndpointCommand = Gen.OneOf(
        Gen.Select(Stamp, Network, Addresses, Sandbox, Interface, EndpointCommand (s, n, a, sandbox, i) =>
            new JoinEndpoint(s, Support.Domains.Endpoint('1'), n, "web", a, sandbox, i)
        ),
        Gen.Select(Stamp, Network, Addresses, EndpointCommand (s, n, a) =>
            new CreateEndpoint(s, Support.Domains.Endpoint('1'), n, "web", a)
        ),
        Gen.Select(Stamp, Sandbox, Interface, Gen.Bool, EndpointCommand (s, sandbox, i, d) =>
            new HandOverEndpoint(s, sandbox, i, d)
        ),
        Gen.Select(Stamp, Sandbox, Addresses, EndpointCommand (s, sandbox, a) =>
            new AutoconfigureEndpoint(s, sandbox, new(a, []))
        ),
        Stamp.Select(EndpointCommand (s) => new ReaddressEndpoint(s, Dhcp.DhcpSamples.Sample)),
        Stamp.Select(EndpointCommand (s) => new FailJoin(s, "File exists")),
        Stamp.Select(EndpointCommand (s) => new LeaveEndpoint(s, LeaveReason.Asked)),
        Gen.Select(Stamp, OneOf("web", "db"), EndpointCommand (s, name) =>
            new NameEndpoint(s, new() { Container = name })
        ),
        Gen.Select(Stamp, OneOf(0L, 1L, 2L), EndpointCommand (s, claim) =>
            new ClaimServiceAddress(s, Ip.Parse("10.1.0.9"), claim, "")
        ),
        Stamp.Select(EndpointCommand (s) => new RemoveEndpoint(s, LeaveReason.SandboxGone))
    );

    public static readonly Gen<EndpointEvent> EndpointEvent = Gen.OneOf(
        Gen.Select(Stamp, Network, Addresses, EndpointEvent (s, n, a) =>
            new EndpointCreated(s, Support.Domains.Endpoint('1'), n, "web", a)
        ),
        Gen.Select(Stamp, Sandbox, Interface, EndpointEvent (s, sandbox, i) => new EndpointJoined(s, sandbox, i)),
        Gen.Select(Stamp, Sandbox, Interface, Gen.Bool, EndpointEvent (s, sandbox, i, d) =>
            new EndpointHandedOver(s, sandbox, i, d)
        ),
        Gen.Select(Stamp, Addresses, EndpointEvent (s, a) => new EndpointAutoconfigured(s, new(a, []))),
        Stamp.Select(EndpointEvent (s) => new EndpointReaddressed(s, null, Dhcp.DhcpSamples.Sample.Options)),
        Stamp.Select(EndpointEvent (s) => new ServiceAddressTaken(s, Ip.Parse("10.1.0.9"), 1, "")),
        Stamp.Select(EndpointEvent (s) => new ServiceAddressReleased(s, Ip.Parse("10.1.0.9"), "")),
        Stamp.Select(EndpointEvent (s) => new EndpointJoinFailed(s, "File exists")),
        Stamp.Select(EndpointEvent (s) => new EndpointLeft(s, LeaveReason.Asked)),
        Stamp.Select(EndpointEvent (s) => new EndpointRemoved(s))
    );

    public static readonly Gen<HostCommand> HostCommand = Gen.OneOf(
        Gen.Select(Stamp, OneOf("", "file 1", "file 2"), HostCommand (s, j) => new StartHost(s, "boot", j)),
        Gen.Select(Stamp, Epoch, HostCommand (s, i) => new ConfirmHost(s, i)),
        Gen.Select(Stamp, OneOf(default, HostA.Value, HostB.Value), Epoch, HostCommand (s, c, t) =>
            new RememberCluster(s, c, t, [new(HostA, "h1", "")])
        ),
        Gen.Select(Stamp, Epoch, HostCommand (s, t) => new RecordPromotion(s, new(s.Host, t))),
        Gen.Select(Stamp, Gen.Bool, HostCommand (s, isAllowed) => new AllowRegistry(s, isAllowed))
    );

    private static ClaimBlock Claim(Domain.Deciding.Stamp stamp, Prefix subnet, Ip? requested, long lastSeenEpoch) =>
        new(stamp, subnet, requested, TimeSpan.FromSeconds(60), lastSeenEpoch);

    public static readonly Gen<HostEvent> HostEvent = Gen.OneOf(
        Stamp.Select(HostEvent (s) => new HostBorn(s, s.Host)),
        Gen.Select(Stamp, Epoch, OneOf("", "file 1", "file 2"), HostEvent (s, n, j) =>
            new HostStarted(s, n, "boot", j)
        ),
        Gen.Select(Stamp, Epoch, HostEvent (s, n) => new HostConfirmed(s, n)),
        Gen.Select(Stamp, Epoch, HostEvent (s, t) =>
            new ClusterRemembered(s, new(HostA.Value, t, [new(HostA, "h1", "")]))
        ),
        Gen.Select(Stamp, Epoch, HostEvent (s, t) => new RegistryPromoted(s, new(s.Host, t))),
        Gen.Select(Stamp, Gen.Bool, HostEvent (s, isAllowed) => new RegistryAllowed(s, isAllowed))
    );
}
