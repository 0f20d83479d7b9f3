namespace IpvlanActors.Daemon.Config;

/// <summary>The ipvland.cluster.probe settings.</summary>
/// <param name="Port">The UDP port, or 0 to disable next-hop probing.</param>
public sealed record ProbeConfig(int Port, TimeSpan Interval, int Count)
{
    public static ProbeConfig Off { get; } = new(0, TimeSpan.Zero, 0);

    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static ProbeConfig Read(SettingValues config) =>
        new(
            config.Get(ClusterKeys.ProbePort),
            config.Get(ClusterKeys.ProbeInterval),
            config.Get(ClusterKeys.ProbeCount)
        );
}
