using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Journal.Mapping;
using static IpvlanActors.Journal.Events.EventText;
using static IpvlanActors.Journal.Mapping.BaselinesMapping;
using static IpvlanActors.Journal.Mapping.CredentialsMapping;
using static IpvlanActors.Journal.Mapping.EventsMapping;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Events;

/// <summary>Declares the events of the registry's stream.</summary>
internal sealed class RegistryEvents : StreamEvents<RegistryEvents, RegistryEvent, RegistryState>
{
    protected override IEnumerable<EventDeclaration> Declare() =>
        [
            new Declaration<HostRegistered, Schema.HostRegistered>("HostRegistered", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Id.ToHostId(), p.Name, p.Incarnation)
                    {
                        Machine = p.Machine,
                        FollowsUpdates = p.FollowsUpdates,
                        CanVote = p.CanVote,
                        InstanceId = p.InstanceId.ToOptionalGuid(),
                    },
                Text = e =>
                    $"host {Short(e.Id)} registered as {e.Name}{(e.Incarnation > 0 ? $", start {e.Incarnation}" : "")}",
                Check = AlwaysValid,
            },
            new Declaration<ClusterFounded, Schema.ClusterFounded>("ClusterFounded", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Id.ToOptionalGuid(), p.Term),
                Text = e => $"registry established for cluster {e.Id:N}, term {e.Term}",
                Check = AlwaysValid,
            },
            new Declaration<HostForgotten, Schema.HostForgotten>("HostForgotten", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Id.ToHostId()),
                Text = e =>
                    e.Id == e.Stamp.Host
                        ? $"host {Short(e.Id)} left the cluster"
                        : $"host {Short(e.Id)} removed from the cluster, requested on host {Short(e.Stamp.Host)}",
                Check = (e, s, _) => s.Hosts.ContainsKey(e.Id) ? [] : [$"host {e.Id} was not registered"],
            },
            new Declaration<JoinTokenCreated, Schema.JoinTokenCreated>("JoinTokenCreated", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Hash, DateTimeOffset.FromUnixTimeMilliseconds(p.Expires), p.Replaces),
                Text = e => $"join token {EnrolmentState.GetTokenId(e.Hash)} created, valid until {e.Expires:u}",
                Check = AlwaysValid,
            },
            new Declaration<JoinTokenRevoked, Schema.JoinTokenRevoked>("JoinTokenRevoked", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.TokenId),
                Text = e => $"join token {e.TokenId} revoked",
                Check = AlwaysValid,
            },
            new Declaration<HostEnrolled, Schema.HostEnrolled>("HostEnrolled", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Name, p.KeyHash, p.TokenId)
                    {
                        Replaces = p.Replaces.IsEmpty ? null : p.Replaces.ToHostId(),
                        NewHost = p.NewHost.IsEmpty ? null : p.NewHost.ToHostId(),
                    },
                Text = e => $"host {e.Name} enrolled with join token {e.TokenId}",
                Check = AlwaysValid,
            },
            new Declaration<CredentialIssued, Schema.CredentialIssued>("CredentialIssued", ToProto)
            {
                Read = CredentialsMapping.ToDomain,
                Text = e => $"{e.Role} certificate issued to {e.Name}, valid until {e.Expires:u}",
                Check = AlwaysValid,
            },
            new Declaration<PolicyChanged, Schema.PolicyChanged>("PolicyChanged", ToProto)
            {
                Read = p =>
                    new(p.Stamp.ToDomain(), p.Term, p.Revision, [.. p.Added], [.. p.Removed])
                    {
                        Claimed = [.. p.Claimed],
                        Released = [.. p.Released],
                    },
                Text = DescribePolicyChange,
                Check = (e, s, _) =>
                    e.Removed.FirstOrDefault(r => !s.Policy.Rules.Contains(r)) is { } rule
                        ? [$"rule '{rule}' did not exist"]
                        : [],
            },
            new Declaration<AccessRevoked, Schema.AccessRevoked>("AccessRevoked", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Holder),
                Text = e => $"access revoked for {e.Holder} on all hosts",
                Check = (e, s, _) => s.Revoked.ContainsKey(e.Holder) ? [$"{e.Holder} was already revoked"] : [],
            },
            new Declaration<AccessAllowed, Schema.AccessAllowed>("AccessAllowed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Holder),
                Text = e => $"access restored for {e.Holder}",
                Check = (e, s, _) => s.Revoked.ContainsKey(e.Holder) ? [] : [$"{e.Holder} was not revoked"],
            },
            new Declaration<RegistryDoubted, Schema.RegistryDoubted>("RegistryDoubted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Why, p.Version),
                Text = e => $"registry paused allocation at version {e.Version} for recovery: {e.Why}",
                Check = AlwaysValid,
            },
            new Declaration<TestimonyAdopted, Schema.TestimonyAdopted>("TestimonyAdopted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.From.ToHostId(), p.Version),
                Text = e => $"registry state up to version {e.Version} recovered from host {Short(e.From)}",
                Check = RequireRecovery,
            },
            new Declaration<RegistryTrusted, Schema.RegistryTrusted>("RegistryTrusted", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Lost),
                Text = e => $"registry recovery complete: all hosts reported; version advanced by {e.Lost}",
                Check = RequireRecovery,
            },
            new Declaration<NetworkNameReserved, Schema.NetworkNameReserved>("NetworkNameReserved", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain()),
                Text = e => $"network {e.Network.Short}, {FormatOrigin(e.Stamp)}: {Format(e.Spec)}",
                Check = (e, s, _) =>
                    s.Networks.ContainsKey(e.Network)
                        ? [$"network {e.Network} already had a reserved name"]
                        : FindConflicts(s, e.Spec),
            },
            new Declaration<NetworkNameFreed, Schema.NetworkNameFreed>("NetworkNameFreed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Events),
                Text = e => $"name of removed network {e.Network.Short} released after {e.Events} events",
                Check = (e, s, _) => s.Networks.ContainsKey(e.Network) ? [] : [$"network {e.Network} was not reserved"],
            },
            new Declaration<NetworkRedefined, Schema.NetworkRedefined>("NetworkRedefined", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Network.ToNetworkId(), p.Spec.ToDomain()),
                Text = e => $"reservation of network {e.Network.Short} changed: {Format(e.Spec)}",
                Check = (e, s, _) => s.Networks.ContainsKey(e.Network) ? [] : [$"network {e.Network} was not reserved"],
            },
            new Declaration<TombstoneRecorded, Schema.TombstoneRecorded>("TombstoneRecorded", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), Require(p.Tombstone.ToDomain(), "tombstone")),
                Text = e => DescribeTombstone(e.Tombstone),
                Check = AlwaysValid,
            },
            new Declaration<VersionsSkipped, Schema.VersionsSkipped>("VersionsSkipped", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Count),
                Text = e => $"catalogue version advanced by {e.Count}",
                Check = AlwaysValid,
            },
            new Declaration<ConflictsChanged, Schema.ConflictsChanged>("ConflictsChanged", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), [.. p.Conflicts.Select(c => c.ToDomain())]),
                Text = e =>
                    e.Conflicts.IsEmpty
                        ? "all conflicts are resolved"
                        : string.Join(" ", e.Conflicts.Select(c => c.Text)),
                Check = AlwaysValid,
            },
            new Declaration<RegistryBaseline, Schema.RegistryBaseline>("RegistryBaseline", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.ToDomain()),
                Text = e =>
                    $"earlier events were compacted to {e.State.Hosts.Count} host(s) and "
                    + $"{e.State.Networks.Count} network(s)",
                Check = AlwaysValid,
            },
        ];

    private static string DescribePolicyChange(PolicyChanged e)
    {
        const int MaxListed = 5;
        var changes = e.Added.Select(rule => $"allowed {rule}").Concat(e.Removed.Select(rule => $"removed {rule}"));
        var unlisted = e.Added.Length + e.Removed.Length - MaxListed;
        var otherwise = e.Claimed.IsEmpty && e.Released.IsEmpty ? "no change" : "a project's list of rules changed";
        return $"policy revision {e.Revision}: {string.Join(", ", changes.Take(MaxListed).DefaultIfEmpty(otherwise))}"
            + (unlisted > 0 ? $" and {unlisted} more" : "");
    }

    private static string DescribeTombstone(Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t => $"network {t.Name} ({t.Network.Short}) was removed",
            ReplacedNetwork t => $"network {t.Network.Short} was replaced by {t.By.Short}",
            RemovedHost t => $"host {Short(t.Host)} was removed {t.Count} time(s)",
            LiftedRevocation t => $"the revocation of {t.Holder} from {FormatTime(t.RevokedAt)} was lifted",
            _ => $"cluster {((MergedCluster)tombstone).Cluster:N} was merged into this one",
        };

    private static IEnumerable<string> RequireRecovery(RegistryEvent e, RegistryState state, string stream) =>
        state.IsInRecovery ? [] : ["the registry was not in recovery"];

    private static IEnumerable<string> FindConflicts(RegistryState state, NetworkSpec spec)
    {
        if (state.FindByName(spec.Name) is { } existing)
            yield return $"the name {spec.Name} was already used by network {existing.Short}";
        foreach (var subnet in spec.Subnets)
        {
            if (state.FindOverlappingSubnet(subnet.Prefix) is not { Network.Name: var owner })
                continue;
            yield return $"subnet {subnet.Prefix} was already used by network {owner} "
                + $"({state.FindByName(owner)?.Short})";
        }
    }
}
