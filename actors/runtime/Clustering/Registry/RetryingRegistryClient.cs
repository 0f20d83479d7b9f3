using System.Diagnostics;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Sends requests to the registry, with retries and a timeout.</summary>
/// <param name="registry">A <see cref="RegistryProxyActor"/>.</param>
internal sealed class RetryingRegistryClient(IActorRef registry)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Checks whether a request may be sent again although it may already have taken effect.</summary>
    public static bool IsIdempotent(IRegistryRequest request) =>
        request is ClaimBlockRequest or ReleaseBlocksRequest or RegisterHostRequest or CreateNetworkRequest;

    /// <summary>Sends a request, and retries it until the timeout while the registry restarts or moves.</summary>
    public async Task<IClusterMessage> Ask(IRegistryRequest request, TimeSpan timeout)
    {
        var elapsed = Stopwatch.StartNew();
        try
        {
            for (var remaining = timeout; remaining > TimeSpan.Zero; remaining = timeout - elapsed.Elapsed)
            {
                if (await registry.Ask<object>(request, remaining) is not IClusterMessage reply)
                    continue; // RegistryStopped: the proxy queues the next attempt for the next registry
                if (!IsTransient(request, reply) || timeout - elapsed.Elapsed < 4 * RetryInterval)
                    return reply;
                await Task.Delay(RetryInterval);
            }

            return TimedOut(timeout);
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return TimedOut(timeout);
        }
    }

    /// <summary>
    /// Returns whether to retry. Block requests are also retried while the registry stops or recovers, because starting
    /// containers depend on them.
    /// </summary>
    private static bool IsTransient(IRegistryRequest request, IClusterMessage reply) =>
        (reply as RegistryRefused)?.Reason.Code switch
        {
            RefusalCodes.RegistryUnreachable => true,
            RefusalCodes.NotReady or RefusalCodes.OutcomeUnknown => request is ClaimBlockRequest,
            _ => reply is RegistryRefused refused && FailureReplies.IsNotStarted(refused.Reason),
        };

    private static RegistryRefused TimedOut(TimeSpan timeout) =>
        new(
            new Refusal(
                RefusalCodes.RegistryUnreachable,
                $"the registry request timed out after {timeout.TotalSeconds} s. If the registry is running, the "
                    + "request may have taken effect. Find its host with 'ipvlanctl cluster status', bring that host "
                    + "online, then retry. If it is permanently gone, run 'ipvlanctl cluster promote' on another host."
            )
        );
}
