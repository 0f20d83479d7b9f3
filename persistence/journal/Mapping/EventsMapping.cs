namespace IpvlanActors.Journal.Mapping;

/// <summary>
/// Writes the events. Mapperly generates the partial methods by matching names, and a property or field without a
/// counterpart is a build error. Reading is hand-written, because it validates.
/// </summary>
[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
[UseStaticMapper(typeof(SpecMapping))]
[UseStaticMapper(typeof(LeasesMapping))]
[UseStaticMapper(typeof(RecoveryMapping))]
[UseStaticMapper(typeof(HostNetworkMapping))]
internal static partial class EventsMapping
{
    public static partial Schema.HostRegistered ToProto(HostRegistered e);

    public static partial Schema.ClusterFounded ToProto(ClusterFounded e);

    public static partial Schema.HostForgotten ToProto(HostForgotten e);

    public static partial Schema.JoinTokenCreated ToProto(JoinTokenCreated e);

    public static partial Schema.JoinTokenRevoked ToProto(JoinTokenRevoked e);

    public static partial Schema.HostEnrolled ToProto(HostEnrolled e);

    public static partial Schema.PolicyChanged ToProto(PolicyChanged e);

    public static partial Schema.AccessRevoked ToProto(AccessRevoked e);

    public static partial Schema.AccessAllowed ToProto(AccessAllowed e);

    public static partial Schema.RegistryDoubted ToProto(RegistryDoubted e);

    public static partial Schema.TestimonyAdopted ToProto(TestimonyAdopted e);

    public static partial Schema.RegistryTrusted ToProto(RegistryTrusted e);

    public static partial Schema.NetworkNameReserved ToProto(NetworkNameReserved e);

    public static partial Schema.NetworkNameFreed ToProto(NetworkNameFreed e);

    public static partial Schema.NetworkRedefined ToProto(NetworkRedefined e);

    public static partial Schema.TombstoneRecorded ToProto(TombstoneRecorded e);

    public static partial Schema.VersionsSkipped ToProto(VersionsSkipped e);

    public static partial Schema.ConflictsChanged ToProto(ConflictsChanged e);

    public static partial Schema.NetworkCreated ToProto(NetworkCreated e);

    public static partial Schema.NetworkUpdated ToProto(NetworkUpdated e);

    public static partial Schema.BlockClaimed ToProto(BlockClaimed e);

    public static partial Schema.BlockReleased ToProto(BlockReleased e);

    public static partial Schema.EpochsSkipped ToProto(EpochsSkipped e);

    public static partial Schema.BlockFenced ToProto(BlockFenced e);

    public static partial Schema.LoanOffered ToProto(LoanOffered e);

    public static partial Schema.AddressLent ToProto(AddressLent e);

    public static partial Schema.AddressReturned ToProto(AddressReturned e);

    public static partial Schema.NetworkRemoved ToProto(NetworkRemoved e);

    public static partial Schema.ClaimRecovered ToProto(ClaimRecovered e);

    public static partial Schema.ClaimsMerged ToProto(ClaimsMerged e);

    public static Schema.BlockContested ToProto(BlockContested e) =>
        new() { Stamp = e.Stamp.ToProto(), Contest = e.Contest.ToProto(e.Block) };

    public static partial Schema.ContestResolved ToProto(ContestResolved e);

    public static partial Schema.HostBorn ToProto(HostBorn e);

    public static partial Schema.HostStarted ToProto(HostStarted e);

    public static partial Schema.HostConfirmed ToProto(HostConfirmed e);

    [MapNestedProperties("Cluster")]
    public static partial Schema.ClusterRemembered ToProto(ClusterRemembered e);

    public static partial Schema.RegistryAllowed ToProto(RegistryAllowed e);

    [MapNestedProperties("Promotion")]
    public static partial Schema.RegistryPromoted ToProto(RegistryPromoted e);

    [MapProperty("Before", "BeforeUnixMs")]
    public static partial Schema.JournalCompacted ToProto(JournalCompacted e);

    public static partial Schema.NetworkUpdateApplied ToProto(NetworkUpdateApplied e);

    [MapProperty("Created", "CreatedUnixMs")]
    public static partial Schema.NetworkAttached ToProto(NetworkAttached e);

    public static partial Schema.ParentLinkCreated ToProto(ParentLinkCreated e);

    public static partial Schema.BlockReceived ToProto(BlockReceived e);

    public static partial Schema.AddressAllocated ToProto(AddressAllocated e);

    public static partial Schema.AddressReleased ToProto(AddressReleased e);

    public static partial Schema.LeaseRenewed ToProto(LeaseRenewed e);

    public static partial Schema.LeaseRegained ToProto(LeaseRegained e);

    public static partial Schema.LeaseLost ToProto(LeaseLost e);

    public static partial Schema.BlockSurrendered ToProto(BlockSurrendered e);

    public static partial Schema.BlockLost ToProto(BlockLost e);

    public static partial Schema.AddressLentOut ToProto(AddressLentOut e);

    public static partial Schema.AddressCameBack ToProto(AddressCameBack e);

    public static partial Schema.NetworkBound ToProto(NetworkBound e);

    public static partial Schema.NetworkUnbound ToProto(NetworkUnbound e);

    public static partial Schema.NetworkDetached ToProto(NetworkDetached e);

    public static partial Schema.NetworkBaseline ToProto(NetworkBaseline e);

    public static partial Schema.EndpointJoinFailed ToProto(EndpointJoinFailed e);

    public static Schema.EndpointAutoconfigured ToProto(EndpointAutoconfigured e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Primary = { (e.Addresses?.Primary ?? []).Select(a => a.ToProto()) },
            Secondary = { (e.Addresses?.Secondary ?? []).Select(a => a.ToProto()) },
        };

    public static partial Schema.EndpointReaddressed ToProto(EndpointReaddressed e);

    public static partial Schema.ServiceAddressTaken ToProto(ServiceAddressTaken e);

    public static partial Schema.ServiceAddressReleased ToProto(ServiceAddressReleased e);

    public static partial Schema.EndpointLeft ToProto(EndpointLeft e);

    public static partial Schema.EndpointRemoved ToProto(EndpointRemoved e);
}
