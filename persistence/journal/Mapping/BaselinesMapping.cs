using System.Collections.Immutable;
using Google.Protobuf;
using IpvlanActors.Domain.Enrolment;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Mapping;

/// <summary>Maps the states of the registry and of its networks, for snapshots and compaction.</summary>
[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class BaselinesMapping
{
    private static readonly StringComparer Ordinal = StringComparer.Ordinal;

    public static Schema.RegistryBaseline ToProto(RegistryBaseline e)
    {
        var state = e.State;
        var proto = new Schema.RegistryBaseline
        {
            Stamp = e.Stamp.ToProto(),
            Published = state.ToCatalogue(0, SortedMap<NetworkId, CatalogueEntry>.Empty).ToProto(),
            RetiredEvents = state.RetiredEvents,
            Networks =
            {
                state.Networks.Select(n => new Schema.Reservation
                {
                    Network = n.Key.ToBytes(),
                    Spec = n.Value.ToProto(),
                }),
            },
            Names =
            {
                state
                    .Names.OrderBy(n => n.Key, Ordinal)
                    .Select(n => new Schema.ReservedName { Name = n.Key, Network = n.Value.ToBytes() }),
            },
            Subnets =
            {
                state.Subnets.Select(s => new Schema.ReservedSubnet
                {
                    Subnet = s.Key.ToProto(),
                    Network = s.Value.ToBytes(),
                }),
            },
            Forgotten = { state.Forgotten.Select(h => h.ToBytes()) },
            Machines =
            {
                state
                    .Machines.OrderBy(m => m.Key)
                    .Select(m => new Schema.HostMachine { Host = m.Key.ToBytes(), Machine = m.Value }),
            },
            FollowingHosts = { state.Hosts.Keys.Select(h => h.ToBytes()) },
            VotingHosts = { state.Hosts.Keys.Select(h => h.ToBytes()) },
            Instances = { state.Instances.OrderBy(i => i.Key).Select(i => Write(i.Value, i.Key)) },
            RemovedNetworks = UnsafeByteOperations.UnsafeWrap(state.RemovedNetworks.ToBytes()),
            RemovalOrder = { state.RemovalOrder.Select(t => t.ToProto()) },
            Tokens = { state.Enrolment.Tokens.OrderBy(t => t.Key, Ordinal).Select(t => Embed(t.Value)) },
            Claims = { state.Enrolment.Claims.Select(Embed) },
            RetiredKeys = { state.Enrolment.RetiredKeys.Order(Ordinal) },
            Requests = { state.Requests.Events.Select(Embed) },
        };
        if (state.Adopted is { } adopted)
            proto.Adopted = adopted;
        return proto;
    }

    public static RegistryState ToDomain(this Schema.RegistryBaseline proto)
    {
        var published = Require(proto.Published, "published").ToDomain();
        var networks = proto.Networks.Select(n => KeyValuePair.Create(n.Network.ToNetworkId(), n.Spec.ToDomain()));
        var tokens = proto.Tokens.Select(Extract<JoinTokenCreated>);
        return RegistryState.Restore(networks) with
        {
            Hosts = published.Hosts,
            Cluster = published.Cluster,
            Term = published.Term,
            Revoked = published.Revoked,
            Credentials = published.Credentials,
            Policy = published.Policy,
            Tombstones = published.Tombstones,
            Conflicts = published.Conflicts,
            RetiredEvents = proto.RetiredEvents,
            Adopted = proto.HasAdopted ? proto.Adopted : null,
            Names = proto.Names.ToImmutableDictionary(n => n.Name, n => n.Network.ToNetworkId()),
            Subnets = proto.Subnets.ToPrefixMap(s => s.Subnet.ToDomain("subnet"), s => s.Network.ToNetworkId()),
            Forgotten = [.. proto.Forgotten.Select(h => h.ToHostId())],
            Machines = proto.Machines.ToImmutableDictionary(m => m.Host.ToHostId(), m => m.Machine),
            Instances = proto.Instances.ToImmutableDictionary(
                i => i.Host.ToHostId(),
                i => new Domain.Clustering.ProcessHistory(
                    i.InstanceId.ToOptionalGuid(),
                    i.Displaced.ToOptionalGuid(),
                    i.Copy.ToOptionalGuid()
                )
            ),
            RemovedNetworks = NetworkIdSet.FromBytes(proto.RemovedNetworks.Span),
            RemovalOrder =
            [
                .. proto.RemovalOrder.Select(t => Require(t.ToDomain() as RemovedNetwork, "removed_network")),
            ],
            Enrolment = new(
                tokens.ToImmutableDictionary(t => EnrolmentState.GetTokenId(t.Hash)),
                [.. proto.Claims.Select(Extract<HostEnrolled>)]
            )
            {
                RetiredKeys = [.. proto.RetiredKeys],
            },
            Requests = RecentRequests.Create(proto.Requests.Select(Extract<RegistryEvent>)),
        };
    }

    public static Schema.OwnershipBaseline ToProto(OwnershipBaseline e) => ToProto(e.Stamp, e.State);

    private static Schema.OwnershipBaseline ToProto(Stamp stamp, NetworkState state) =>
        new()
        {
            Stamp = stamp.ToProto(),
            Spec = state.Spec?.ToProto(),
            Created = state.Created == default ? null : state.Created.ToProto(),
            Blocks = { state.Blocks.ToProto() },
            Owners = { state.Owners.ToProto() },
            Loans = { state.Loans.Values.Select(Write) },
            CoolingDown = { state.CoolingDown.ToProto() },
            LastEpoch = state.LastEpoch,
            Removed = state.Removed,
            LatestGrants =
            {
                state
                    .LatestGrants.OrderBy(g => g.Key)
                    .Select(g => new Schema.LatestGrant
                    {
                        Host = g.Key.Host.ToBytes(),
                        Subnet = g.Key.Subnet.ToProto(),
                        Block = g.Value.ToProto(),
                    }),
            },
            PreviousOwners =
            {
                state
                    .PreviousOwners.OrderBy(o => o.Key)
                    .Select(o => new Schema.PreviousOwner { Block = o.Key.ToProto(), Host = o.Value.ToBytes() }),
            },
            RevokedLoans = { state.RevokedLoans.ToProto() },
            Cooldowns = { state.Cooldowns.ToProto() },
            Granted = state.Granted.ToProto(),
            Contested = { state.Contested.Select(c => c.Value.ToProto(c.Key)) },
            LastRequestId = state.LastRequestId,
        };

    public static NetworkState ToDomain(this Schema.OwnershipBaseline proto) =>
        new(
            proto.Spec?.ToDomain(),
            proto.Created?.ToDomain() ?? default,
            proto.Blocks.ToDomain(),
            proto
                .Loans.Select(l => new Loan(l.Address.ToIp(), l.From.ToHostId(), l.To.ToHostId(), l.Epoch, l.Agreed))
                .ToImmutableSortedDictionary(l => l.Address, l => l),
            proto.CoolingDown.ToDomain().ToImmutableSortedDictionary(),
            proto.LastEpoch,
            proto.Removed
        )
        {
            Owners = proto.Owners.ToDomain(),
            LatestGrants = proto.LatestGrants.ToImmutableDictionary(
                g => (g.Host.ToHostId(), g.Subnet.ToDomain("subnet")),
                g => g.Block.ToDomain("block")
            ),
            PreviousOwners = proto.PreviousOwners.ToImmutableDictionary(
                o => o.Block.ToDomain("block"),
                o => o.Host.ToHostId()
            ),
            RevokedLoans = proto.RevokedLoans.ToDomain(),
            Cooldowns = proto.Cooldowns.ToDomain(),
            Granted = Require(proto.Granted, "granted").ToDomain(),
            Contested = proto.Contested.Select(c => c.ToDomain()).ToPrefixMap(),
            LastRequestId = proto.LastRequestId,
        };

    [MapperIgnoreSource("Prefix")]
    private static partial Schema.Loan Write(Loan loan);

    [MapProperty("Current", "InstanceId")]
    private static partial Schema.HostInstance Write(Domain.Clustering.ProcessHistory history, HostId host);

    private static Schema.EmbeddedEvent Embed(RegistryEvent @event)
    {
        var declaration = JournalEvents.GetDeclaration(@event);
        var payload = UnsafeByteOperations.UnsafeWrap(declaration.Encode(@event));
        return new() { Manifest = declaration.Manifest, Payload = payload };
    }

    private static T Extract<T>(Schema.EmbeddedEvent proto)
        where T : RegistryEvent
    {
        try
        {
            return JournalEvents.Read(proto.Manifest, proto.Payload.ToByteArray()) as T
                ?? throw new InvalidDataException($"unexpected embedded event '{proto.Manifest}'");
        }
        catch (UnreadableEventException e)
        {
            throw new InvalidDataException(e.Message, e); // The caller names the baseline.
        }
    }
}
