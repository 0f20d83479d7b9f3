using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Tests.Unit.Runtime;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// Records the warnings and errors of each host's cluster actor system, by port. A rejected peer gets no reply, so the
/// log is the only evidence that it reached the host.
/// </summary>
internal sealed class ClusterLog(int hostPort) : UntypedActor
{
    private static readonly ConcurrentDictionary<int, ConcurrentQueue<string>> Logs = new();

    /// <summary>Waits for a message that contains the text and is logged after this call.</summary>
    public static Task WaitForNext(int port, string text)
    {
        var log = GetLog(port);
        var start = log.Count;
        return Eventually.NoProblems(() =>
            log.Skip(start).Any(line => line.Contains(text, StringComparison.Ordinal))
                ? []
                : log.Skip(start).Take(10).Prepend($"the host logs '{text}'. It logged:")
        );
    }

    protected override void OnReceive(object message) => GetLog(hostPort).Enqueue($"{((LogEvent)message).Message}");

    private static ConcurrentQueue<string> GetLog(int port) => Logs.GetOrAdd(port, _ => []);
}
