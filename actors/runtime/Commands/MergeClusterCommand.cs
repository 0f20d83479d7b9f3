using System.Diagnostics;
using System.Net;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Merge;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Merges this host's cluster into another one.</summary>
/// <param name="Address">A host of the cluster to join, or null to join the cluster already discovered.</param>
public sealed record MergeClusterCommand(string? Address = null, bool IsDryRun = false)
    : AdminCommand<MergedReply>(CommandQueue.None)
{
    /// <summary>The path to a cluster with another CA, or null if both have the same one.</summary>
    public IForeignCluster? Foreign { get; init; }

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("address", Address));

    public override Task<Result<MergedReply>> Handle(CommandContext context) =>
        new MergeHandler(context.Node, context.Services.Registry, Foreign).Handle(this);
}

/// <param name="Hosts">Names of the joining hosts. Empty if the clusters were already merged.</param>
public sealed record MergedReply(
    ImmutableArray<string> Imported,
    ImmutableArray<string> Unified,
    ImmutableArray<string> Hosts
)
{
    /// <summary>The profiles that stop working, because the joining cluster gives up its CA.</summary>
    public ImmutableArray<string> InvalidProfiles { get; init; } = [];

    /// <inheritdoc cref="MergePreview.DroppedRules"/>
    public ImmutableArray<string> DroppedRules { get; init; } = [];

    /// <inheritdoc cref="MergePreview.ExtendedRules"/>
    public ImmutableArray<string> ExtendedRules { get; init; } = [];

    /// <inheritdoc cref="MergePreview.DockerNames"/>
    public ImmutableDictionary<string, string> DockerNames { get; init; } = [];
}

/// <summary>Previews a merge into another cluster, starts it, and waits until all reachable hosts have moved.</summary>
internal sealed class MergeHandler(NodeContext node, IActorRef cluster, IForeignCluster? foreign)
{
    private const int DefaultPort = 4053;

    /// <summary>Shorter than the timeout of ipvlanctl.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(50);

    /// <summary>How long a host that has just started may take to reach its seeds.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly MergedReply AlreadyMerged = new([], [], []);

    private ReadModels Models => node.ReadModels;

    private bool IsMember => Models.Cluster.Current.Members.Any(m => m.IsSelf);

    private Guid ClusterId => node.View.Current.Host.Cluster?.Id ?? default;

    public async Task<Result<MergedReply>> Handle(MergeClusterCommand command)
    {
        var address = command.Address is null ? null : Normalize(command.Address);
        if (command.Address is not null && address is null)
        {
            return new Refusal(
                RefusalCodes.AddressInvalid,
                $"'{command.Address}' is not a host address. Use the ipvland.cluster.bind address of a host in the "
                    + "other cluster, such as 192.0.2.1, 192.0.2.1:4053 or [2001:db8::1]:4053."
            );
        }

        var clock = Stopwatch.StartNew();
        var state = await GetState();
        while (
            clock.Elapsed < ConnectTimeout
            && (state.Survey is null || (address is null && state.Contacts.IsEmpty && !IsMember))
        )
        {
            await Task.Delay(PollInterval);
            state = await GetState();
        }

        if (state.Survey is not { } survey)
            return DisconnectedReplies.NotConnected(Models.Cluster.Current.Problem).Reason;
        var hasMerged = Models.Catalogue.Current.Tombstones.All.OfType<MergedCluster>().Any();
        if (address is null && (state.IsMerging || (state.Contacts.IsEmpty && hasMerged)))
            return command.IsDryRun ? AlreadyMerged : await WaitForMerge(AlreadyMerged, [], clock);
        if (address is null && state.Contacts.Length != 1)
        {
            var seen = state.Contacts.IsEmpty ? "no other cluster" : $"clusters at {string.Join(", ", state.Contacts)}";
            return new Refusal(
                RefusalCodes.RequestInvalid,
                $"this host sees {seen}. Name a host of the cluster to join: 'ipvlanctl cluster merge ADDRESS'."
            );
        }

        return await Merge(survey.Via(foreign), address ?? state.Contacts[0], command.IsDryRun, clock);
    }

    private async Task<Result<MergedReply>> Merge(MergeSurvey survey, string address, bool isDryRun, Stopwatch clock)
    {
        if (address == survey.Self)
        {
            return new Refusal(
                RefusalCodes.AddressInvalid,
                $"{address} is this host's own address. Name a host of the cluster to join."
            );
        }

        if (await survey.QueryContact(address) is not { } check)
            return foreign is null ? MergeSurvey.Unreachable(address) : MergeSurvey.Interrupted(address);
        if (check.IsSameCluster)
            return isDryRun ? AlreadyMerged : await WaitForMerge(AlreadyMerged, [], clock);

        check = await survey.AddPeerReports(check);
        var stamp = node.Now(Principal.Current.Name);
        var preview = MergePreview.Compute(stamp, check.Target, check.Joining);
        if (check.Evaluate(preview) is { IsEmpty: false } refusals)
            return new Refused(refusals);
        var reply = new MergedReply(
            preview.Imported,
            preview.Unified,
            preview.Hosts.IsEmpty ? [node.HostName] : preview.Hosts
        )
        {
            InvalidProfiles = foreign is null ? [] : GetProfiles(stamp.At),
            DroppedRules = preview.DroppedRules,
            ExtendedRules = preview.ExtendedRules,
            DockerNames = preview.DockerNames,
        };
        if (isDryRun)
            return reply;
        var joining = check.Joining.Skip(1).Select(r => r.Host).ToHashSet();
        ImmutableArray<string> peers =
        [
            .. check.Joining[0].Members.Where(m => joining.Contains(m.Host)).Select(m => m.Address),
        ];
        if (foreign is not null && await foreign.Prepare(peers) is { } unprepared)
            return unprepared;
        check = await survey.Announce(check);
        if (check.Evaluate(preview) is { IsEmpty: false } opposed)
            return new Refused(opposed);
        if (await cluster.Request(new StartMerge(check, preview, stamp, foreign), Timeout) is { Refusal: { } refusal })
            return refusal;
        return await WaitForMerge(reply, new(peers), clock);
    }

    private ImmutableArray<string> GetProfiles(DateTimeOffset now) =>
        [
            .. Models
                .Catalogue.Current.Credentials.Values.Where(c => c.Expires > now)
                .Select(c => c.Name)
                .Except(Models.Catalogue.Current.Revoked.Keys)
                .Order(StringComparer.Ordinal),
        ];

    /// <param name="peers">Addresses of the hosts that must follow this one.</param>
    private async Task<Result<MergedReply>> WaitForMerge(MergedReply reply, Queue<string> peers, Stopwatch clock)
    {
        while (clock.Elapsed < Timeout)
        {
            if (
                await GetState() is { IsMerging: false, Survey: { } survey }
                && IsMember
                && Models.Compared.Current.Includes(ClusterId, 1)
            )
            {
                if (!peers.TryPeek(out var peer))
                    return reply;
                var hasJoined = Models.Cluster.Current.Members.Any(m => KnownMembers.HostPort(m.Address) == peer);
                if (hasJoined && (await survey.FetchReport(peer))?.Catalogue.Cluster == ClusterId)
                {
                    peers.Dequeue();
                    continue;
                }
            }

            await Task.Delay(PollInterval);
        }

        var cause = Models.Cluster.Current.Problem
            ?? Models.Registration.Current.Refusal?.Text
            ?? $"it is waiting for {(peers.Count > 0 ? string.Join(", ", peers) : "the registry")}.";
        return new Refusal(
            RefusalCodes.OutcomeUnknown,
            $"the merge has not finished after {Timeout.TotalSeconds:0} s: {cause} It continues in the background. "
                + "Check 'ipvlanctl status'; it is safe to retry."
        );
    }

    private Task<MergeState> GetState() => cluster.Ask<MergeState>(new GetMergeState(), Timeout);

    /// <summary>Returns host:port, or null if the text is not an IP address with an optional port.</summary>
    private static string? Normalize(string text)
    {
        if (!IPEndPoint.TryParse(text, out var endpoint))
            return null;
        if (endpoint.Port == 0)
            endpoint.Port = DefaultPort;

        // The parser also accepts abbreviated and octal IPv4 addresses, such as "4053", and IPv6 zones.
        var address = endpoint.ToString();
        var isPlain =
            address[0] == '['
                ? !text.Contains('%', StringComparison.Ordinal)
                : text == address || text == endpoint.Address.ToString();
        return isPlain ? address : null;
    }
}
