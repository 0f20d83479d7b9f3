namespace IpvlanActors.Daemon.Config;

/// <summary>The ipvland.cluster.probe settings.</summary>
/// <param name="Port">The UDP port, or 0 to disable next-hop probing.</param>
public sealed record ProbeConfig(int Port, TimeSpan Interval, int Count)
{
    /// <summary>The minimum interval. With a shorter one, a busy host would appear to be down.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan MaxInterval = TimeSpan.FromMinutes(1);

    public static ProbeConfig Off { get; } = new(0, TimeSpan.Zero, 0);

    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static ProbeConfig Read(SettingReader probe) =>
        new(
            probe.GetPort("port"),
            probe.GetDuration("interval", MinInterval, MaxInterval),
            probe.GetInt("count", 1, 100)
        );
}
