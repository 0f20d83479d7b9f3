namespace IpvlanActors.Domain.Feeds;

/// <summary>
/// Chooses the pause between a relay's batches. An isolated change is sent immediately. While changes keep arriving,
/// the pause doubles up to a limit, which is higher while receivers are slow to acknowledge. Frequent batches would
/// otherwise keep overloaded hosts overloaded.
/// </summary>
public sealed class RelayPacing
{
    /// <summary>Receivers spend at most this fraction of their time waiting for or handling a batch.</summary>
    private const double DutyCycle = 1.0 / 16;

    /// <summary>The weight of one acknowledgement. It is low, so that one slow receiver delays no others.</summary>
    private const double Smoothing = 1.0 / 32;

    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan UsualLimit = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan OverloadLimit = TimeSpan.FromSeconds(2);

    // Endpoint changes have their own pause, so that they never delay routes. It grows with the cost of a broadcast.
    private static readonly TimeSpan EndpointPausePerReceiver = TimeSpan.FromMilliseconds(8);
    private static readonly TimeSpan UsualEndpointLimit = TimeSpan.FromMilliseconds(400);

    private TimeSpan _responseTime;

    /// <summary>The time between the last batch and the next one.</summary>
    public TimeSpan Pause { get; private set; } = MinPause;

    private TimeSpan OverloadPause => Min(_responseTime / DutyCycle, OverloadLimit);

    private TimeSpan Limit => Max(UsualLimit, OverloadPause);

    /// <summary>
    /// Returns how long a host waits after a change before it does work whose cost grows with the cluster: one second,
    /// and up to four in a large cluster, where changes come in longer bursts.
    /// </summary>
    public static TimeSpan GetQuietPeriod(int hosts) =>
        TimeSpan.FromMilliseconds(1000 + (30 * Math.Clamp(hosts - 7, 0, 100)));

    public TimeSpan GetEndpointPause(int receivers) =>
        OverloadPause > UsualLimit ? OverloadPause : Min(EndpointPausePerReceiver * receivers, UsualEndpointLimit);

    public void OnAcknowledged(TimeSpan responseTime) =>
        _responseTime += (Min(responseTime, UsualLimit) - _responseTime) * Smoothing;

    /// <param name="interval">The time since the previous change was sent.</param>
    public void OnSent(TimeSpan interval) =>
        Pause = interval > Max(4 * UsualLimit, 2 * Limit) ? MinPause : Min(2 * Pause, Limit);

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
