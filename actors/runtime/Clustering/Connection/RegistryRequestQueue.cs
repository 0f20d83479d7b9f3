using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Passes this host's registry requests to the cluster connection. During a reconnect, requests for address blocks are
/// queued and all others are refused. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class RegistryRequestQueue(ClusterConnection connection, ClusterStatus status)
{
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(10);

    private readonly Queue<(RegistryRequestEnvelope Claim, long Since)> _queued = [];

    public void Send(IRegistryRequest request, IActorRef replyTo)
    {
        if (request is ClaimBlockRequest && !connection.IsOpen && !connection.HasLeft)
            _queued.Enqueue((new(request, replyTo), Stopwatch.GetTimestamp()));
        else
            SendNow(new(request, replyTo));
    }

    /// <summary>Sends the queued block requests if the connection is open, or refuses those that timed out.</summary>
    public void Flush()
    {
        while (
            _queued.TryPeek(out var first)
            && (connection.IsOpen || Stopwatch.GetElapsedTime(first.Since) >= ReconnectTimeout)
        )
        {
            SendNow(_queued.Dequeue().Claim);
        }
    }

    private void SendNow(RegistryRequestEnvelope request)
    {
        if (connection.IsOpen)
        {
            connection.Cluster!.Node.Tell(request);
        }
        else
        {
            request.ReplyTo.Tell(
                connection.HasLeft ? DisconnectedReplies.HasLeft : DisconnectedReplies.NotConnected(status.Problem)
            );
        }
    }
}
