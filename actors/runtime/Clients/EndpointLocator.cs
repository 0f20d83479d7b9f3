using System.Collections.Concurrent;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Clustering.Protocol;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Finds the host for a request that names an endpoint but no host. The directory lags behind joins and removals, so
/// the hosts that it names confirm the endpoint, and all others are asked if none does.
/// </summary>
internal sealed class EndpointLocator(Wire.Request request, string reference, NodeContext node, ActorSystem system)
{
    /// <summary>
    /// A shorter ID prefix is matched only on this host, and only if no host has that name. Names such as <c>c1</c> are
    /// also prefixes, and one would match an unrelated endpoint in any large cluster.
    /// </summary>
    private const int MinPrefixLength = 12;

    private readonly ReadModels _models = node.ReadModels;

    private enum Presence
    {
        Unknown,
        Absent,
        Present,
    }

    /// <summary>The time for one round of questions. A client repeats a query after 3 s, but not a command.</summary>
    private TimeSpan Timeout => TimeSpan.FromSeconds(request.Endpoint is null ? 5 : 2);

    /// <summary>Returns null if the request names a host or no endpoint, or if this host is alone.</summary>
    public static EndpointLocator? Create(Wire.Request request, NodeContext node, ActorSystem system) =>
        request.Host.Length == 0
        && GetReference(request) is { Endpoint: { Length: > 0 } reference }
        && InputLimits.CheckLength(("endpoint", reference)) is null
        && GetOtherHosts(node).Any()
            ? new(request, reference, node, system)
            : null;

    /// <summary>Returns the existing endpoint that a request names, or null if it names none.</summary>
    public static Wire.EndpointRef? GetReference(Wire.Request request) =>
        request.Endpoint ?? request.LeaveEndpoint ?? request.RemoveEndpoint ?? request.RepairEndpoint;

    /// <summary>Returns the endpoint's host.</summary>
    public async Task<Result<HostId>> Locate()
    {
        var isLocal = _models.View.Current.Endpoints.Values.Any(e => Matches(e.Endpoint.Value, e.Name, e.Names));
        var listed = FindInDirectory().Where(h => h != node.Host && !_models.IsHostForgotten(h)).ToHashSet();
        if (EndpointId.TryParse(reference, out _) && listed.Count == (isLocal ? 0 : 1))
            return isLocal ? node.Host : listed.Single();

        // A listed host that does not reply may still have the endpoint.
        var replies = await Ask(listed, isListed: true);
        List<HostId> holders = [.. listed.Where(h => replies[h] != Presence.Absent)];
        if (isLocal)
            holders.Add(node.Host);
        if (holders.Count == 0)
        {
            replies = await Ask(GetOtherHosts(node).Except(listed), isListed: false);
            holders.AddRange(replies.Keys.Where(h => replies[h] == Presence.Present));
        }

        // A reply is more recent than the list of members.
        return holders switch
        {
            [] => NotFound([.. replies.Keys.Where(h => replies[h] == Presence.Unknown)]),
            [var host] when _models.IsHostStale(host) && replies[host] != Presence.Present => ClientReplies.HostAbsent(
                host,
                node
            ),
            [var host] => host,
            _ => new Refusal(
                RefusalCodes.ReferenceAmbiguous,
                $"'{reference}' matches endpoints on several hosts ({Describe(holders)}). Specify the host, or use the "
                    + "endpoint's ID."
            ),
        };
    }

    private static IEnumerable<HostId> GetOtherHosts(NodeContext node) =>
        node
            .ReadModels.Cluster.Current.Members.Select(m => m.Host)
            .OfType<HostId>()
            .Union(node.ReadModels.Catalogue.Current.Hosts.Keys)
            .Where(host => host != node.Host);

    private Result<HostId> NotFound(List<HostId> silent) =>
        ReferenceResolver.ResolveEndpoint(reference, _models).Refusal?.Code != RefusalCodes.EndpointUnknown
            ? node.Host
            : new Refusal(
                RefusalCodes.EndpointUnknown,
                silent.Count == 0
                    ? $"endpoint {reference} not found on any host."
                    : $"endpoint {reference} not found on any host that replied. {Describe(silent)} did not reply, and "
                        + "had not published it. To ask one of them, specify the host."
            );

    private IEnumerable<HostId> FindInDirectory()
    {
        var directory = _models.Directory.Current;
        return EndpointId.TryParse(reference, out var id)
            ? directory.FindHosts(id)
            : directory
                .FindByName(reference)
                .Where(e => Matches(e.Endpoint.Value, e.Name, e.Names))
                .Select(e => e.Host);
    }

    private bool Matches(string id, string name, EndpointNames names) =>
        name == reference
        || names.Identifies(reference)
        || (reference.Length >= MinPrefixLength && id.StartsWith(reference, StringComparison.Ordinal));

    private async Task<IReadOnlyDictionary<HostId, Presence>> Ask(IEnumerable<HostId> hosts, bool isListed)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        var replies = new ConcurrentDictionary<HostId, Presence>();
        await Parallel.ForEachAsync(
            hosts,
            new ParallelOptions { MaxDegreeOfParallelism = HostQueries.MaxParallelHosts },
            async (host, _) => replies[host] = await Ask(host, isListed, deadline.Token)
        );
        return replies;
    }

    private async Task<Presence> Ask(HostId host, bool isListed, CancellationToken deadline)
    {
        if (
            deadline.IsCancellationRequested
            || ClusterRoster.Get(system).Current.Primaries.GetValueOrDefault(host) is not { IsReachable: true } peer
        )
        {
            return Presence.Unknown;
        }

        var query = new Wire.Request
        {
            Host = host.ToString(),
            Asker = request.Asker,
            Endpoint = new() { Endpoint = reference },
        };
        try
        {
            var reply = await system.ActorSelection(peer.Address + ClientProtocol.Path).Ask(query, Timeout, deadline);
            return reply switch
            {
                Wire.Reply { Endpoint: { } e } => Matches(e.Id, e.Name, ToNames(e.Names))
                    ? Presence.Present
                    : Presence.Absent,
                Wire.Reply { Refused.Reasons: [{ Code: RefusalCodes.EndpointUnknown }] } => Presence.Absent,
                Wire.Reply { Refused.Reasons: [{ Code: RefusalCodes.ReferenceAmbiguous }] } => isListed
                    ? Presence.Present
                    : Presence.Absent,
                _ => Presence.Unknown,
            };
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return Presence.Unknown;
        }
    }

    private static EndpointNames ToNames(Wire.ContainerNames? names) =>
        names is null
            ? EndpointNames.None
            : new()
            {
                Container = names.Container,
                ContainerId = names.ContainerId,
                Pod = names.Pod,
                Namespace = names.Namespace,
            };

    private string Describe(List<HostId> hosts)
    {
        const int MaxNames = 10;
        var names = hosts.Select(h => KnownMembers.GetName(h, _models)).Order(StringComparer.Ordinal).Take(MaxNames);
        return string.Join(", ", names) + (hosts.Count > MaxNames ? $" and {hosts.Count - MaxNames} more" : "");
    }
}
