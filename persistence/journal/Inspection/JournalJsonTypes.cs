using System.Collections.Immutable;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Journal.Transfer;

namespace IpvlanActors.Journal.Inspection;

/// <summary>
/// Source-generated metadata for the reports, states and events that <see cref="JournalJson"/> writes. Required for
/// NativeAOT.
/// </summary>
[JsonSerializable(typeof(JournalListing[]))]
[JsonSerializable(typeof(JournalChanges))]
[JsonSerializable(typeof(JournalHistory))]
[JsonSerializable(typeof(JournalReplay))]
[JsonSerializable(typeof(JournalReport))]
[JsonSerializable(typeof(JournalBackup))]
[JsonSerializable(typeof(JournalRestore))]
[JsonSerializable(typeof(TransferReport))]
[JsonSerializable(typeof(CompactionReport))]
[JsonSerializable(typeof(HostState))]
[JsonSerializable(typeof(HostNetworkState))]
[JsonSerializable(typeof(EndpointState))]
[JsonSerializable(typeof(RegistryState))]
[JsonSerializable(typeof(NetworkState))]
[JsonSerializable(typeof(ImmutableSortedDictionary<EndpointId, AddressHolder>))]
[JsonSerializable(typeof(EndpointCreated))]
[JsonSerializable(typeof(EndpointJoined))]
[JsonSerializable(typeof(EndpointHandedOver))]
[JsonSerializable(typeof(EndpointJoinFailed))]
[JsonSerializable(typeof(EndpointLeft))]
[JsonSerializable(typeof(EndpointRemoved))]
[JsonSerializable(typeof(HostBorn))]
[JsonSerializable(typeof(HostStarted))]
[JsonSerializable(typeof(HostConfirmed))]
[JsonSerializable(typeof(ClusterRemembered))]
[JsonSerializable(typeof(RegistryAllowed))]
[JsonSerializable(typeof(RegistryPromoted))]
[JsonSerializable(typeof(NetworkAttached))]
[JsonSerializable(typeof(ParentLinkCreated))]
[JsonSerializable(typeof(BlockReceived))]
[JsonSerializable(typeof(AddressAllocated))]
[JsonSerializable(typeof(AddressReleased))]
[JsonSerializable(typeof(BlockSurrendered))]
[JsonSerializable(typeof(BlockLost))]
[JsonSerializable(typeof(AddressLentOut))]
[JsonSerializable(typeof(AddressCameBack))]
[JsonSerializable(typeof(NetworkBound))]
[JsonSerializable(typeof(NetworkUnbound))]
[JsonSerializable(typeof(NetworkDetached))]
[JsonSerializable(typeof(NetworkBaseline))]
[JsonSerializable(typeof(JournalCompacted))]
[JsonSerializable(typeof(NetworkCreated))]
[JsonSerializable(typeof(BlockClaimed))]
[JsonSerializable(typeof(BlockReleased))]
[JsonSerializable(typeof(EpochsSkipped))]
[JsonSerializable(typeof(TombstoneRecorded))]
[JsonSerializable(typeof(VersionsSkipped))]
[JsonSerializable(typeof(ConflictsChanged))]
[JsonSerializable(typeof(ClaimRecovered))]
[JsonSerializable(typeof(ClaimsMerged))]
[JsonSerializable(typeof(BlockContested))]
[JsonSerializable(typeof(ContestResolved))]
[JsonSerializable(typeof(BlockFenced))]
[JsonSerializable(typeof(LoanOffered))]
[JsonSerializable(typeof(AddressLent))]
[JsonSerializable(typeof(AddressReturned))]
[JsonSerializable(typeof(NetworkRemoved))]
[JsonSerializable(typeof(HostRegistered))]
[JsonSerializable(typeof(HostForgotten))]
[JsonSerializable(typeof(AccessRevoked))]
[JsonSerializable(typeof(AccessAllowed))]
[JsonSerializable(typeof(JoinTokenCreated))]
[JsonSerializable(typeof(JoinTokenRevoked))]
[JsonSerializable(typeof(HostEnrolled))]
[JsonSerializable(typeof(ClusterFounded))]
[JsonSerializable(typeof(RegistryDoubted))]
[JsonSerializable(typeof(TestimonyAdopted))]
[JsonSerializable(typeof(RegistryTrusted))]
[JsonSerializable(typeof(NetworkNameReserved))]
[JsonSerializable(typeof(NetworkNameFreed))]
internal sealed partial class JournalJsonTypes : JsonSerializerContext;
