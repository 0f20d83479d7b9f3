using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client.Connections;

/// <summary>
/// A connection for a service that is a cluster member. Sends requests directly to a reachable host and switches to the
/// next one after a timeout.
/// </summary>
internal sealed class MemberConnection(ActorSystem system) : IConnection
{
    private int _hostIndex;

    public async Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        var hostIndex = Volatile.Read(ref _hostIndex);
        try
        {
            if (SelectHost(hostIndex) is { } host)
            {
                return await system
                    .ActorSelection(host.Address + ClientProtocol.Path)
                    .Ask<object>(request, timeout, cancel);
            }

            await Task.Delay(timeout, cancel);
            throw new AskTimeoutException("no cluster host is reachable.");
        }
        catch (AskTimeoutException)
        {
            Interlocked.CompareExchange(ref _hostIndex, hostIndex + 1, hostIndex);
            throw;
        }
    }

    /// <summary>Does nothing, because the service owns the actor system.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Member? SelectHost(int hostIndex)
    {
        var state = Cluster.Get(system).State;
        var hosts = state
            .Members.Where(m =>
                m.Roles.Any(r => r.StartsWith(ClientProtocol.HostRole, StringComparison.Ordinal))
                && !state.Unreachable.Contains(m)
            )
            .ToList();
        return hosts.Count == 0 ? null : hosts[hostIndex % hosts.Count];
    }
}
