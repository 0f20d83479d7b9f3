using System.Collections.Frozen;
using System.Collections.Immutable;
using Google.Protobuf;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Mapping;

namespace IpvlanActors.Journal;

/// <summary>
/// Serializes events without an actor system. The manifest is the event's name and never changes: a changed event gets
/// a new name (<c>AddressAllocated.v2</c>), and the old one must stay readable.
/// </summary>
public static class JournalEvents
{
    private static readonly Form[] Forms =
    [
        Of("HostRegistered", Schema.HostRegistered.Parser, (HostRegistered e) => e.ToProto(), p => p.ToDomain()),
        Of("ClusterFounded", Schema.ClusterFounded.Parser, (ClusterFounded e) => e.ToProto(), p => p.ToDomain()),
        Of("HostForgotten", Schema.HostForgotten.Parser, (HostForgotten e) => e.ToProto(), p => p.ToDomain()),
        Of("AccessRevoked", Schema.AccessRevoked.Parser, (AccessRevoked e) => e.ToProto(), p => p.ToDomain()),
        Of("AccessAllowed", Schema.AccessAllowed.Parser, (AccessAllowed e) => e.ToProto(), p => p.ToDomain()),
        Of("RegistryDoubted", Schema.RegistryDoubted.Parser, (RegistryDoubted e) => e.ToProto(), p => p.ToDomain()),
        Of("TestimonyAdopted", Schema.TestimonyAdopted.Parser, (TestimonyAdopted e) => e.ToProto(), p => p.ToDomain()),
        Of("RegistryTrusted", Schema.RegistryTrusted.Parser, (RegistryTrusted e) => e.ToProto(), p => p.ToDomain()),
        Of(
            "NetworkNameReserved",
            Schema.NetworkNameReserved.Parser,
            (NetworkNameReserved e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of("NetworkNameFreed", Schema.NetworkNameFreed.Parser, (NetworkNameFreed e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkCreated", Schema.NetworkCreated.Parser, (NetworkCreated e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockClaimed", Schema.BlockClaimed.Parser, (BlockClaimed e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockReleased", Schema.BlockReleased.Parser, (BlockReleased e) => e.ToProto(), p => p.ToDomain()),
        Of("EpochsSkipped", Schema.EpochsSkipped.Parser, (EpochsSkipped e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockFenced", Schema.BlockFenced.Parser, (BlockFenced e) => e.ToProto(), p => p.ToDomain()),
        Of("LoanOffered", Schema.LoanOffered.Parser, (LoanOffered e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressLent", Schema.AddressLent.Parser, (AddressLent e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressReturned", Schema.AddressReturned.Parser, (AddressReturned e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkRemoved", Schema.NetworkRemoved.Parser, (NetworkRemoved e) => e.ToProto(), p => p.ToDomain()),
        Of(
            "TombstoneRecorded",
            Schema.TombstoneRecorded.Parser,
            (TombstoneRecorded e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of("VersionsSkipped", Schema.VersionsSkipped.Parser, (VersionsSkipped e) => e.ToProto(), p => p.ToDomain()),
        Of("ConflictsChanged", Schema.ConflictsChanged.Parser, (ConflictsChanged e) => e.ToProto(), p => p.ToDomain()),
        Of("ClaimRecovered", Schema.ClaimRecovered.Parser, (ClaimRecovered e) => e.ToProto(), p => p.ToDomain()),
        Of("ClaimsMerged", Schema.ClaimsMerged.Parser, (ClaimsMerged e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockContested", Schema.BlockContested.Parser, (BlockContested e) => e.ToProto(), p => p.ToDomain()),
        Of("ContestResolved", Schema.ContestResolved.Parser, (ContestResolved e) => e.ToProto(), p => p.ToDomain()),
        Of("HostBorn", Schema.HostBorn.Parser, (HostBorn e) => e.ToProto(), p => p.ToDomain()),
        Of("HostStarted", Schema.HostStarted.Parser, (HostStarted e) => e.ToProto(), p => p.ToDomain()),
        Of("HostConfirmed", Schema.HostConfirmed.Parser, (HostConfirmed e) => e.ToProto(), p => p.ToDomain()),
        Of(
            "ClusterRemembered",
            Schema.ClusterRemembered.Parser,
            (ClusterRemembered e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of("RegistryAllowed", Schema.RegistryAllowed.Parser, (RegistryAllowed e) => e.ToProto(), p => p.ToDomain()),
        Of("RegistryPromoted", Schema.RegistryPromoted.Parser, (RegistryPromoted e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkAttached", Schema.NetworkAttached.Parser, (NetworkAttached e) => e.ToProto(), p => p.ToDomain()),
        Of(
            "ParentLinkCreated",
            Schema.ParentLinkCreated.Parser,
            (ParentLinkCreated e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of("BlockReceived", Schema.BlockReceived.Parser, (BlockReceived e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressAllocated", Schema.AddressAllocated.Parser, (AddressAllocated e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressReleased", Schema.AddressReleased.Parser, (AddressReleased e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockSurrendered", Schema.BlockSurrendered.Parser, (BlockSurrendered e) => e.ToProto(), p => p.ToDomain()),
        Of("BlockLost", Schema.BlockLost.Parser, (BlockLost e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressLentOut", Schema.AddressLentOut.Parser, (AddressLentOut e) => e.ToProto(), p => p.ToDomain()),
        Of("AddressCameBack", Schema.AddressCameBack.Parser, (AddressCameBack e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkBound", Schema.NetworkBound.Parser, (NetworkBound e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkUnbound", Schema.NetworkUnbound.Parser, (NetworkUnbound e) => e.ToProto(), p => p.ToDomain()),
        Of("NetworkDetached", Schema.NetworkDetached.Parser, (NetworkDetached e) => e.ToProto(), p => p.ToDomain()),
        Of("EndpointCreated", Schema.EndpointCreated.Parser, (EndpointCreated e) => e.ToProto(), p => p.ToDomain()),
        Of("EndpointJoined", Schema.EndpointJoined.Parser, (EndpointJoined e) => e.ToProto(), p => p.ToDomain()),
        Of(
            "EndpointHandedOver",
            Schema.EndpointHandedOver.Parser,
            (EndpointHandedOver e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of(
            "EndpointJoinFailed",
            Schema.EndpointJoinFailed.Parser,
            (EndpointJoinFailed e) => e.ToProto(),
            p => p.ToDomain()
        ),
        Of("EndpointLeft", Schema.EndpointLeft.Parser, (EndpointLeft e) => e.ToProto(), p => p.ToDomain()),
        Of("EndpointRemoved", Schema.EndpointRemoved.Parser, (EndpointRemoved e) => e.ToProto(), p => p.ToDomain()),
    ];

    // A type with several stored formats is written in the latest one.
    private static readonly FrozenDictionary<Type, Form> ByType = Forms
        .GroupBy(f => f.Type)
        .ToFrozenDictionary(g => g.Key, g => g.Last());

    private static readonly FrozenDictionary<string, Form> ByManifest = Forms.ToFrozenDictionary(
        f => f.Manifest,
        StringComparer.Ordinal
    );

    /// <summary>All manifests that this version can read.</summary>
    public static ImmutableArray<string> Manifests { get; } = [.. Forms.Select(f => f.Manifest)];

    public static string Manifest(object @event) => FormOf(@event).Manifest;

    /// <summary>
    /// Serializes an event and reads it back, so that an unreadable event fails the command instead of the next
    /// startup.
    /// </summary>
    public static byte[] Write(object @event)
    {
        var form = FormOf(@event);
        var bytes = form.Write(@event);
        form.Read(bytes);
        return bytes;
    }

    /// <exception cref="UnreadableEventException">The manifest is unknown or the payload is invalid.</exception>
    public static object Read(string manifest, byte[] bytes) =>
        ByManifest.TryGetValue(manifest, out var form)
            ? form.Read(bytes)
            : throw new UnreadableEventException(manifest, "this version does not support the event type");

    public static Stamp StampOf(object @event) =>
        @event switch
        {
            RegistryEvent e => e.Stamp,
            NetworkEvent e => e.Stamp,
            HostEvent e => e.Stamp,
            HostNetworkEvent e => e.Stamp,
            EndpointEvent e => e.Stamp,
            _ => throw NotOurs(@event),
        };

    private static Form FormOf(object @event) =>
        ByType.TryGetValue(@event.GetType(), out var form) ? form : throw NotOurs(@event);

    private static ArgumentException NotOurs(object @event) =>
        new($"{@event.GetType().Name} is not a journal event type.");

    private static Form Of<TEvent, TProto>(
        string manifest,
        MessageParser<TProto> parser,
        Func<TEvent, TProto> write,
        Func<TProto, TEvent> read
    )
        where TEvent : class
        where TProto : class, IMessage<TProto> =>
        new(
            manifest,
            typeof(TEvent),
            e => write((TEvent)e).ToByteArray(),
            bytes =>
            {
                try
                {
                    return read(parser.ParseFrom(bytes));
                }
                catch (Exception e)
                    when (e
                            is InvalidProtocolBufferException
                                or InvalidDataException
                                or FormatException
                                or ArgumentException
                                or OverflowException
                    )
                {
                    throw new UnreadableEventException(manifest, e.Message.TrimEnd('.'), e);
                }
            }
        );

    /// <summary>The stored format of one event type.</summary>
    private sealed record Form(string Manifest, Type Type, Func<object, byte[]> Write, Func<byte[], object> Read);
}
