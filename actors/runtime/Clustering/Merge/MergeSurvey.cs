using System.Runtime.Serialization;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>
/// Fetches the state of both clusters' hosts for a merge preview, without joining or changing anything. All addresses
/// have the form host:port.
/// </summary>
/// <param name="foreign">The path to the other cluster, or null if both have the same CA.</param>
internal sealed class MergeSurvey(NodeContext node, ClusterSystem connection, IForeignCluster? foreign = null)
{
    private const int MaxRestarts = 5;
    private const int MaxAttempts = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Cluster _cluster = Cluster.Get(connection.System);
    private readonly MembershipSettings _settings = connection.Settings;

    public string Self => KnownMembers.HostPort(_cluster.SelfAddress.ToString());

    public static Refusal Unreachable(string address) =>
        new(
            RefusalCodes.HostUnreachable,
            $"failed to fetch the cluster state from {address}. Check that ipvland is running there, that the address "
                + "exactly matches its ipvland.cluster.bind and port, that it can reach this host's "
                + "ipvland.cluster.bind address, and that both hosts trust the same CA. To merge two clusters from "
                + "'ipvlanctl cluster init', add --token with a join token of the other one."
        );

    /// <summary>The host has just accepted a join token, so its address and CA are correct.</summary>
    public static Refusal Interrupted(string address) =>
        new(
            RefusalCodes.HostUnreachable,
            $"failed to fetch the cluster state from {address}. That host may be restarting, or merging into another "
                + "cluster. Check 'ipvlanctl cluster status' on both hosts, then retry."
        );

    public MergeSurvey Via(IForeignCluster? cluster) => new(node, connection, cluster);

    /// <summary>Queries this host and one host of the other cluster. Returns null if either does not respond.</summary>
    public async Task<MergeCheck?> QueryContact(string address)
    {
        if (await FetchReport(address, foreign) is not { } contact || await FetchReport(Self) is not { } self)
            return null;

        // Omit this host's cluster ID, so that the queried host does not warn about a second cluster.
        var query = new MembershipQuestion(new(node.Host, default, 0, 0), TimeSpan.Zero);
        var reply = await Ask<MembershipAnswer>(address, MembershipActor.Name, query, foreign);
        if (reply?.Report is not { } other)
            return null;
        var own = BuildOwnReport();
        return new(address, own, other, [self], [contact])
        {
            Self = Self,
            ChangesAuthority = foreign is not null,
            Seeds = _settings.IsSingle ? [] : [.. _settings.Seeds.Select(KnownMembers.HostPort)],
            OwnsRegistry = _settings.OwnsRegistry || !own.Voters.IsEmpty,
            Incompatibility = MemberCompatibility.FindMismatch(GetProfile(Self, own), [GetProfile(address, other)]),
        };
    }

    /// <summary>Adds the reports of all other reachable hosts of both clusters.</summary>
    public async Task<MergeCheck> AddPeerReports(MergeCheck check)
    {
        var sides = await Task.WhenAll(
            WithPeers(check.Joining[0], check, null),
            WithPeers(check.Target[0], check, foreign)
        );

        // During a merge, both clusters may list the same host. Use the cluster ID that the host itself reports.
        var joining = sides[0].RemoveAll(r => r.Catalogue.Cluster != sides[0][0].Catalogue.Cluster);
        var target = sides[1].RemoveAll(r => r.Host != check.Target[0].Host && joining.Any(j => j.Host == r.Host));
        return check with { Joining = joining, Target = target };
    }

    /// <summary>Notifies the other cluster's hosts of the merge. See <see cref="MergeNotices"/>.</summary>
    public async Task<MergeCheck> Announce(MergeCheck check)
    {
        if (check.MustFollow)
            return check;
        var notice = new HostReportRequest(0) { MergingHost = node.Host };
        var peers = check.Target[0].Members.Where(m => check.Target.Skip(1).Any(r => r.Host == m.Host));
        var replies = await Task.WhenAll(
            peers
                .Select(m => m.Address)
                .Union([check.Address])
                .Select(address => Ask<HostReportPart>(address, ClusterNodeActor.Name, notice, foreign))
        );
        return check with
        {
            Notified = [.. replies.OfType<HostReportPart>().Select(r => r.Host)],
            IsOtherMerging = replies.Any(r => r is { IsMerging: true }),
        };
    }

    /// <summary>Returns the reply to a survey from a cluster with another CA, or null if there is none.</summary>
    public async Task<object?> Answer(object? request) =>
        request switch
        {
            MembershipQuestion question => new MembershipAnswer(BuildOwnReport(), question.At),
            HostReportRequest => await Ask<HostReportPart>(Self, ClusterNodeActor.Name, request, null),
            _ => null,
        };

    /// <summary>Returns a host's report, or null if it does not deliver a readable one.</summary>
    public async Task<HostReport?> FetchReport(string address, IForeignCluster? via = null)
    {
        var assembly = FeedReassembler.Empty;
        for (var restarts = 0; restarts < MaxRestarts; )
        {
            var request = new HostReportRequest(assembly.Parts.Count);
            if (await Ask<HostReportPart>(address, ClusterNodeActor.Name, request, via) is not var (host, part))
                return null;
            (assembly, var delta) = assembly.Add(part, HostReportParts.MaxItems);
            try
            {
                if (delta is not null)
                    return HostReportParts.Assemble(host, delta);
            }
            catch (SerializationException)
            {
                return null;
            }

            if (assembly.Parts.Count <= request.Part) // another caller made the host take a new report
                restarts++;
        }

        return null;
    }

    private static MemberProfile GetProfile(string address, MembershipReport report) =>
        new(address, [.. report.Roles.Split(' ')]);

    private MembershipReport BuildOwnReport() =>
        new MembershipReportBuilder(node, _cluster, _settings).Build(default, null);

    private async Task<ImmutableArray<HostReport>> WithPeers(HostReport first, MergeCheck check, IForeignCluster? via)
    {
        // After enrolling or a restore, a host lists itself at its previous address, and querying that would time out.
        var addresses = first.Members.Where(m => m.Host != node.Host && m.Host != first.Host).Select(m => m.Address);
        var reports = await Task.WhenAll(addresses.Except(["", Self, check.Address]).Select(a => FetchReport(a, via)));
        var peers = reports.OfType<HostReport>().Where(r => first.Members.Any(m => m.Host == r.Host));
        return [.. peers.Prepend(first).DistinctBy(r => r.Host)];
    }

    /// <summary>Retries, because remoting drops messages for a few seconds after a connection has failed.</summary>
    private async Task<T?> Ask<T>(string address, string actor, object request, IForeignCluster? via)
        where T : class
    {
        if (via is not null)
            return (await via.Ask(address, SurveyMessage.Encode(request)))?.Decode() as T;
        var path = $"{MembershipSettings.ToAkkaAddress(address, _cluster.SelfAddress)}/user/{actor}";
        for (var attempt = 0; attempt < MaxAttempts && !_cluster.IsTerminated; attempt++)
        {
            var reply = connection.System.ActorSelection(path).Ask<object>(request, Timeout);
            await ((Task)reply).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (reply.IsCompletedSuccessfully)
                return await reply as T;
        }

        return null;
    }
}
