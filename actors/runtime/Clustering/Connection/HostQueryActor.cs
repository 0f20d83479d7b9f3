using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Connects <see cref="HostQueries"/> to the cluster, and accepts queries from other hosts only.</summary>
internal sealed class HostQueryActor(NodeContext node) : UntypedActor
{
    public const string Name = "queries";

    /// <summary>Akka drops an oversized message without notifying the caller, so larger replies are refused.</summary>
    internal const int MaxReplyBytes = ClusterSerializer.MaxBytes / 2;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly Router _router = new(Context.System, ClusterRoster.Get(Context.System), node.Queries);

    /// <summary>Returns the address of the host's actor system, or the reason why the host cannot be queried.</summary>
    internal static Result<Address> FindAddress(HostId host, Roster roster, HostQueries queries) =>
        roster.Primaries.GetValueOrDefault(host) is { } peer
            ? peer.Address
            : queries.Unreachable(host, "is unreachable");

    protected override void PreStart() => node.Queries.Connect(_router);

    protected override void PostStop() => node.Queries.Disconnect(_router);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IHostQuery query when IsHost(Sender.Path.Address):
                Handle(query).PipeTo(Sender);
                break;
            case IHostQuery:
                Sender.Tell(
                    Refuse(
                        RefusalCodes.Forbidden,
                        "accepts queries only from the hosts of its cluster. If the sender has just joined, retry."
                    )
                );
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private bool IsHost(Address sender) => _roster.Current.Peers.Any(p => p.Host is not null && p.Address == sender);

    private async Task<object> Handle(IHostQuery query)
    {
        try
        {
            var result = await node.Queries.Handle(query, CancellationToken.None);
            if (result.Refusal is { } refusal)
                return new HostQueryRefused(refusal);
            var size = ClusterMessageCodec.ByType[result.Message.GetType()].Write(result.Message).CalculateSize();
            return size <= MaxReplyBytes
                ? result.Message
                : Refuse(
                    RefusalCodes.RequestInvalid,
                    $"cannot send a reply of {size} bytes (limit {MaxReplyBytes}). Narrow the request."
                );
        }
        catch (Exception e)
        {
            return new HostQueryRefused(
                Faults.ToRefusal(_log, e, $"the query on host {node.HostName}", isMutating: false)
            );
        }
    }

    private HostQueryRefused Refuse(string code, string problem) => new(new(code, $"host {node.HostName} {problem}"));

    private sealed class Router(ActorSystem system, ClusterRoster roster, HostQueries queries) : IHostQueryRouter
    {
        public Result<ActorSelection> Find(HostId host) =>
            FindAddress(host, roster.Current, queries)
                .Map(a => system.ActorSelection(new RootActorPath(a) / "user" / Name));
    }
}
