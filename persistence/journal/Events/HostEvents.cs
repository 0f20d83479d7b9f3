using IpvlanActors.Domain.Clustering;
using IpvlanActors.Journal.Mapping;
using static IpvlanActors.Journal.Events.EventText;
using static IpvlanActors.Journal.Mapping.EventsMapping;

namespace IpvlanActors.Journal.Events;

/// <summary>Declares the events of a host's own stream.</summary>
internal sealed class HostEvents : StreamEvents<HostEvents, HostEvent, HostState>
{
    private const string NoId = "the host has no ID yet";

    protected override IEnumerable<EventDeclaration> Declare() =>
        [
            new Declaration<HostBorn, Schema.HostBorn>("HostBorn", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Id.ToHostId()),
                Text = e => $"host initialized with ID {e.Id}",
                Check = (_, s, _) => s.Id is null ? [] : ["the host already has an ID"],
            },
            new Declaration<HostStarted, Schema.HostStarted>("HostStarted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Incarnation, p.BootId, p.Journal),
                Text = e =>
                    $"start {e.Incarnation}, kernel boot "
                    + $"{e.BootId}{(e.Journal.Length > 0 ? $", journal {e.Journal}" : "")}",
                Check = (e, s, _) =>
                    s.Id is null ? [NoId]
                    : e.Incarnation == s.Incarnation + 1 ? []
                    : [$"the host's start count jumps from {s.Incarnation} to {e.Incarnation}"],
            },
            new Declaration<HostConfirmed, Schema.HostConfirmed>("HostConfirmed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Incarnation),
                Text = e => $"journal confirmed by the registry; start count continues from {e.Incarnation}",
                Check = (e, s, _) =>
                    s.Id is null ? [NoId]
                    : e.Incarnation >= s.Incarnation ? []
                    : [$"the confirmed start count {e.Incarnation} is lower than the current count {s.Incarnation}"],
            },
            new Declaration<ClusterRemembered, Schema.ClusterRemembered>("ClusterRemembered", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        new(
                            p.Id.ToOptionalGuid(),
                            p.Term,
                            [
                                .. p.Members.Select(m => new KnownMember(m.Host.ToHostId(), m.Name, m.Address)
                                {
                                    MajorVersion = m.MajorVersion,
                                }),
                            ]
                        )
                        {
                            Voters = [.. p.Voters.Select(v => v.ToHostId())],
                        }
                    ),
                Text = e => DescribeCluster(e.Cluster),
                Check = AlwaysValid,
            },
            new Declaration<RegistryAllowed, Schema.RegistryAllowed>("RegistryAllowed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.IsAllowed),
                Text = e =>
                    e.IsAllowed
                        ? "registry allowed on this host again, subject to its configuration"
                        : "registry disabled on this host because another host took it over",
                Check = AlwaysValid,
            },
            new Declaration<RegistryPromoted, Schema.RegistryPromoted>("RegistryPromoted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), new(p.Host.ToHostId(), p.Term)),
                Text = e => $"registry moved to host {Short(e.Promotion.Host)} for term {e.Promotion.Term}",
                Check = AlwaysValid,
            },
            new Declaration<JournalCompacted, Schema.JournalCompacted>("JournalCompacted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), DateTimeOffset.FromUnixTimeMilliseconds(p.BeforeUnixMs)),
                Text = e => $"history before {FormatTime(e.Before)} compacted",
                Check = AlwaysValid,
            },
        ];

    private static string DescribeCluster(ClusterMemory cluster)
    {
        var members = cluster.Members.Select(m =>
            $"{m.Name} ({Short(m.Host)}) at {(m.Address.Length > 0 ? m.Address : "no known address")}"
        );
        return $"member of {(cluster.Id == default ? "a cluster without an ID" : $"cluster {cluster.Id:N}")}, "
            + $"registry term {cluster.Term}, with {string.Join(", ", members)}";
    }
}
