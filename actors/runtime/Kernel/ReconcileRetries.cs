using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Schedules another run after failed or deferred kernel changes. Runs inside <see cref="ReconcilerActor"/>.
/// </summary>
internal sealed class ReconcileRetries(ITimerScheduler timers, ITimeProvider clock)
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(60);

    private TimeSpan _delay = InitialDelay;
    private (HostView? View, long PeerRoutes) _desired;

    public ChangeBackoff Backoff { get; } = new();

    public DateTimeOffset Now => clock.Now;

    /// <summary>Ends the backoff if the desired state has changed or a caller is waiting for this run.</summary>
    public void OnRunStarted(HostView view, PeerRouteTable peerRoutes, bool hasCaller)
    {
        if (hasCaller || !ReferenceEquals(view, _desired.View) || peerRoutes.Version != _desired.PeerRoutes)
            Backoff.Reset();
        _desired = (view, peerRoutes.Version);
    }

    public void OnRunEnded(bool hasFailed)
    {
        if (!hasFailed)
        {
            _delay = InitialDelay;
            return;
        }

        var delay = Backoff.NextAttemptIn is { } next && next < _delay ? next : _delay;
        timers.StartSingleTimer("retry", new RunRequested(WithSandboxes: true), delay);
        _delay = _delay * 2 < MaxDelay ? _delay * 2 : MaxDelay;
    }
}
