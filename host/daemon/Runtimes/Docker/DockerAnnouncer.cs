using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Netlink.Occupancy;
using IpvlanActors.Netlink.Serving;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Announces the addresses of Docker's L2 containers, so that neighbours stop sending to the host that had them before.
/// Docker does not report when it has configured the link. The addresses are therefore announced from the parent
/// immediately if that has the same MAC address, and from the container once its link is up.
/// </summary>
internal sealed class DockerAnnouncer(INetworkModels models, ILoggingAdapter log) : IDisposable
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The delay before the second announcement, in case the first was lost (RFC 5227).</summary>
    private static readonly TimeSpan RepeatDelay = TimeSpan.FromSeconds(2);

    /// <summary>Serializes netlink access without blocking a thread for each container in a burst.</summary>
    private readonly TaskScheduler _worker = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
    private readonly Lock _lock = new();
    private AddressAnnouncer? _announcer;
    private bool _isDisposed;

    /// <summary>Starts to announce an endpoint whose link was handed to Docker, and returns immediately.</summary>
    public void OnJoined(EndpointState endpoint)
    {
        if (models.GetSpec(endpoint.Network) is { Mode: IpvlanMode.L2, IsIsolated: false })
            _ = Announce(endpoint);
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _announcer?.Dispose();
            _announcer = null;
        }
    }

    private async Task Announce(EndpointState endpoint)
    {
        Ip[] addresses = [.. endpoint.Addresses.Select(a => a.Address)];
        await Attempt(endpoint, (announcer, link) =>
        {
            if (link.Type.SharesParentMac)
                announcer.AnnounceFromParent(link.Parent, addresses);
            return true;
        });

        var (delay, waited) = (FirstDelay, TimeSpan.Zero);
        do
        {
            await Task.Delay(delay);
            (delay, waited) = (delay * 2 < MaxDelay ? delay * 2 : MaxDelay, waited + delay);
        } while (!await Attempt(endpoint, FromContainer) && waited < LinkTimeout);

        await Task.Delay(RepeatDelay);
        await Attempt(endpoint, FromContainer);

        bool FromContainer(AddressAnnouncer announcer, RuntimeLink link) =>
            NamespaceListeners.Locate(endpoint.Sandbox!) is { } sandbox
            && announcer.AnnounceFromContainer(sandbox, link.Alias, addresses);
    }

    /// <summary>Sends an announcement, unless the endpoint has left and its address may be in use elsewhere.</summary>
    /// <returns>False if the attempt should be repeated.</returns>
    private Task<bool> Attempt(EndpointState endpoint, Func<AddressAnnouncer, RuntimeLink, bool> send) =>
        Task.Factory.StartNew(
            () =>
            {
                var view = models.View.Current;
                if (
                    view.Endpoints.GetValueOrDefault(endpoint.Endpoint) is not { } current
                    || DesiredKernel.GetRuntimeLink(current, view) is not { } link
                )
                {
                    return true;
                }

                try
                {
                    lock (_lock)
                        return _isDisposed || send(_announcer ??= new(), link);
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    log.Info(
                        "failed to announce the addresses of endpoint {Endpoint}: {Cause}",
                        endpoint.Name,
                        e.Message
                    );
                    return true;
                }
            },
            CancellationToken.None,
            TaskCreationOptions.None,
            _worker
        );
}
