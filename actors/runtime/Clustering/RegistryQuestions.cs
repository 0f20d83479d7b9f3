using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Asks the registry, wherever it runs.</summary>
/// <param name="registry">A <see cref="RegistryProxyActor"/>.</param>
internal sealed class RegistryQuestions(IActorRef registry)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Checks whether a request may be sent again although it may already have taken effect.</summary>
    public static bool IsRepeatable(IRegistryRequest request) =>
        request is ClaimBlockRequest or ReleaseBlocksRequest or RegisterHostRequest or CreateNetworkRequest;

    /// <summary>Sends a request, and retries it until the timeout while the registry restarts or moves.</summary>
    public async Task<IClusterMessage> Ask(IRegistryRequest request, TimeSpan timeout)
    {
        var elapsed = Stopwatch.StartNew();
        try
        {
            for (var left = timeout; left > TimeSpan.Zero; left = timeout - elapsed.Elapsed)
            {
                if (await registry.Ask<object>(request, left) is not IClusterMessage reply)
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

    /// <summary>A container's start depends on a claim, so claims also outlast a shutdown or a recovery.</summary>
    private static bool IsTransient(IRegistryRequest request, IClusterMessage reply) =>
        (reply as RegistryRefused)?.Reason.Code switch
        {
            RefusalCodes.RegistryUnreachable => true,
            RefusalCodes.NotReady or RefusalCodes.OutcomeUnknown => request is ClaimBlockRequest,
            _ => reply is RegistryRefused refused && refused.Reason == Unanswered.NotBegun,
        };

    private static RegistryRefused TimedOut(TimeSpan timeout) =>
        new(
            new Refusal(
                RefusalCodes.RegistryUnreachable,
                $"the registry did not answer in {timeout.TotalSeconds} s, and if it runs, this may have "
                    + "taken effect: ipvlanctl cluster status says which host should run it; bring that host "
                    + "back, then retry. If it is lost for good, run 'ipvlanctl cluster promote' on another host."
            )
        );
}
