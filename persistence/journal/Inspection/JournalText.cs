using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Journal.Inspection;

/// <summary>Formats each event as one line of text.</summary>
public static class JournalText
{
    private const int ShortId = 12;

    /// <summary>Formats the time, sequence number, event name and description.</summary>
    public static string Line(JournalEntry entry) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Time(entry.At)} {entry.Row.SequenceNr, 6}  {entry.Row.Manifest, -19} {Facts(entry)}{Asked(entry.Asker)}"
        );

    /// <summary>Returns the suffix that names the caller, or an empty string if the node initiated the event.</summary>
    public static string Asked(string asker) => asker == Stamp.Node ? "" : $" [asked by {asker}]";

    public static string Time(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    public static string Facts(JournalEntry entry) =>
        entry switch
        {
            { Event: { } e } => Facts(e),
            { Unreadable: { } why } => $"UNREADABLE: {why}",
            _ => $"{entry.Row.Payload.Length} bytes of serializer {entry.Row.SerializerId}",
        };

    public static string Facts(object @event) =>
        @event switch
        {
            RegistryEvent e => Facts(e),
            NetworkEvent e => Facts(e),
            HostEvent e => Facts(e),
            HostNetworkEvent e => Facts(e),
            EndpointEvent e => Facts(e),
            _ => @event.ToString() ?? "",
        };

    private static string Facts(RegistryEvent @event) =>
        @event switch
        {
            HostRegistered e =>
                $"host {Short(e.Id)} is called {e.Name}{(e.Incarnation > 0 ? $", start {e.Incarnation}" : "")}",
            ClusterFounded e => $"this is the registry of cluster {e.Id:N}, term {e.Term}",
            HostForgotten e => e.Id == e.Stamp.Host
                ? $"host {Short(e.Id)} leaves"
                : $"host {Short(e.Id)} is given up, asked on host {Short(e.Stamp.Host)}",
            AccessRevoked e => $"no host lets {e.Holder} in any more",
            AccessAllowed e => $"hosts let {e.Holder} in again",
            RegistryDoubted e => $"grants nothing after version {e.Version}: {e.Why}",
            TestimonyAdopted e => $"what host {Short(e.From)} had seen up to version {e.Version} is taken over",
            RegistryTrusted e => $"every host has been heard; {e.Lost} events are lost",
            NetworkNameReserved e => $"network {e.Network.Short}, asked on host {Short(e.Stamp.Host)}: {Words(e.Spec)}",
            TombstoneRecorded e => Describe(e.Tombstone),
            VersionsSkipped e => $"the catalogue version advances by {e.Count}",
            ConflictsChanged { Conflicts.IsEmpty: true } => "all conflicts are resolved",
            ConflictsChanged e => string.Join(" ", e.Conflicts.Select(c => c.Text)),
            NetworkNameFreed e => $"network {e.Network.Short} is gone; its journal ended with {e.Events} events",
            _ => @event.ToString(),
        };

    private static string Facts(NetworkEvent @event) =>
        @event switch
        {
            NetworkCreated e => $"network {e.Network.Short}, asked on host {Short(e.Stamp.Host)}: {Words(e.Spec)}",
            BlockClaimed e => $"{e.Block} belongs to host {Short(e.Owner)}, epoch {e.Epoch}",
            BlockReleased e =>
                $"{e.Block} belongs to nobody, given back by host {Short(e.Stamp.Host)}, epoch {e.Epoch}",
            EpochsSkipped e => $"epochs up to {e.To} were given in a history that is lost",
            BlockFenced e =>
                $"{e.Block} was taken by force from host {Short(e.Host)}, asked on host {Short(e.Stamp.Host)}, "
                    + $"epoch {e.Epoch}",
            LoanOffered e =>
                $"host {Short(e.From)} is asked to lend {e.Address} to host {Short(e.To)}, epoch {e.Epoch}",
            AddressLent e => $"host {Short(e.From)} lends {e.Address} to host {Short(e.To)}, epoch {e.Epoch}",
            AddressReturned e => $"{e.Address} is its owner's again, epoch {e.Epoch}",
            ClaimRecovered e => $"{e.Block} belongs to host {Short(e.Owner)} after recovery, epoch {e.Epoch}",
            ClaimsMerged e => $"claims of host {Short(e.Host)} are known up to epoch {e.Epoch}",
            BlockContested e => $"{e.Block} is claimed by hosts "
                + string.Join(", ", e.Contest.Claims.Select(c => Short(c.Host)).Distinct()),
            ContestResolved e => $"{e.Block} is no longer contested",
            NetworkRemoved e => $"asked on host {Short(e.Stamp.Host)}",
            _ => @event.ToString(),
        };

    private static string Facts(HostEvent @event) =>
        @event switch
        {
            HostBorn e => $"this is host {e.Id}",
            HostStarted e => $"start {e.Incarnation}, kernel boot "
                + $"{e.BootId}{(e.Journal.Length > 0 ? $", journal {e.Journal}" : "")}",
            HostConfirmed e => $"the registry has confirmed this journal; counting on from start {e.Incarnation}",
            ClusterRemembered { Cluster: var c } =>
                $"member of {(c.Id == default ? "a cluster without an id" : $"cluster {c.Id:N}")}, registry's term "
                    + $"{c.Term}, with "
                    + string.Join(
                        ", ",
                        c.Members.Select(m =>
                            $"{m.Name} ({Short(m.Host)}) at {(m.Address.Length > 0 ? m.Address : "no known address")}"
                        )
                    ),
            RegistryPromoted { Promotion: var p } => $"the registry moves to host {Short(p.Host)} for term {p.Term}",
            RegistryAllowed { IsAllowed: false } => "another host has taken the registry over, so it does not run here",
            RegistryAllowed => "the configuration decides again whether the registry runs here",
            _ => @event.ToString(),
        };

    private static string Facts(HostNetworkEvent @event) =>
        @event switch
        {
            NetworkAttached e =>
                $"parent {Words(e.Parent)}, network {e.Network.Short} of {Time(e.Created)}: {Words(e.Spec)}",
            ParentLinkCreated e => $"{Words(e.Link)} is ours to make and to delete",
            BlockReceived e => $"{e.Block} is ours, epoch {e.Epoch}",
            AddressAllocated e => $"{e.Address} to {e.EndpointName} ({e.Endpoint.Short}), {Words(e.Kind)}",
            AddressReleased e => $"{e.Address} by endpoint {e.Endpoint.Short}",
            BlockSurrendered e => $"{e.Block} is ours no more, epoch {e.Epoch}",
            BlockLost e => $"{e.Block} was taken from this host, epoch {e.Epoch}",
            AddressLentOut { Epoch: LentAddress.InUse } e =>
                $"{e.Address} is in use, as by host {Short(e.To)}, which had its block before",
            AddressLentOut e => $"{e.Address} is lent to host {Short(e.To)}, epoch {e.Epoch}",
            AddressCameBack e => $"{e.Address} is back, epoch {e.Epoch}",
            NetworkBound e => $"{e.Key} to a container runtime here{(e.IsMaker ? ", which made the network" : "")}",
            NetworkUnbound => "no container runtime here knows it any more",
            NetworkDetached => "this host has no part of the network any more",
            _ => @event.ToString(),
        };

    private static string Facts(EndpointEvent @event) =>
        @event switch
        {
            EndpointCreated e => $"{e.Name} in network {e.Network.Short} with {string.Join(", ", e.Addresses)}"
                + (e.Ports.Length == 0 ? "" : $", without -p {e.Ports}"),
            EndpointJoined e => $"is to have link {e.Interface}{(e.Parent is { } parent ? $" on {parent}" : "")} in "
                + $"{e.Sandbox.Path} (inode {e.Sandbox.Inode}, kernel boot "
                + $"{e.Sandbox.BootId}){(e.Routes is { } routes ? $", routes {routes}" : "")}"
                + e.BringsDefault switch
                {
                    true => ", with the default route",
                    false => ", without a default route",
                    null => e.OtherDefaults == Families.None ? "" : ", beside a default route",
                }
                + (e.Bandwidth is { } bandwidth ? $", with at most {bandwidth}" : ""),
            EndpointHandedOver e => $"link {e.Link} is to be taken to "
                + $"{e.Sandbox.Path}{(e.HasDefault ? ", with the default route" : "")} (kernel boot "
                + $"{e.Sandbox.BootId})",
            EndpointJoinFailed e => e.Reason,
            EndpointLeft e => e.Reason switch
            {
                LeaveReason.SandboxGone => "its namespace is gone",
                LeaveReason.Forgotten => "its container runtime knows it no more",
                LeaveReason.Fenced => "its address was taken from this host",
                _ => "as asked for",
            },
            EndpointRemoved => "its name and addresses are to be had again",
            _ => @event.ToString(),
        };

    private static string Describe(Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t => $"network {t.Name} ({t.Network.Short}) was removed",
            ReplacedNetwork t => $"network {t.Network.Short} continues as {t.By.Short}",
            RemovedHost t => $"host {Short(t.Host)} was removed {t.Count} time(s)",
            LiftedRevocation t => $"the revocation of {t.Holder} from {Time(t.RevokedAt)} was lifted",
            _ => $"cluster {((MergedCluster)tombstone).Cluster:N} was merged into this one",
        };

    private static string Words(AddressKind kind) =>
        kind switch
        {
            AddressKind.Explicit => "as asked for",
            AddressKind.Reserved => "for an endpoint that is still to come",
            _ => "the lowest free",
        };

    private static string Words(NetworkSpec spec)
    {
        var subnets = spec.Subnets.Select(s => $"{s.Prefix}{(s.Gateway is { } gateway ? $" gateway {gateway}" : "")}");
        var parent = spec.IsIsolated ? "isolated" : $"on {Words(spec.Parents)}";
        return $"{spec.Name}, {Lower(spec.Mode)} {Lower(spec.Flag)} {parent}, {string.Join(", ", subnets)}".TrimEnd(
            ' ',
            ','
        );
    }

    private static string Words(ParentChoice parents) =>
        string.Join(
            ", ",
            parents.ByHost.Select(h => $"{h.Value} at {h.Key}").Prepend(parents.Name).Where(p => p.Length > 0)
        ) + (parents.InContainer ? " (in each container)" : "");

    private static string Words(ParentLink link) =>
        link.Made switch
        {
            ParentKind.Vlan => $"{link.Name} (VLAN {link.Vlan} of {link.Base})",
            ParentKind.Container => $"{link.Name} (in each container)",
            ParentKind.Dummy => $"{link.Name} (dummy)",
            _ => link.Name.Value,
        };

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();

    private static string Short(HostId host) => host.ToString()[..ShortId];
}
