using Akka.Configuration;

namespace IpvlanActors.Sqlite;

/// <summary>The durability of acknowledged writes.</summary>
public enum Synchronous : byte
{
    /// <summary>Survives a process crash, but not a power failure.</summary>
    Normal = 1,

    /// <summary>Survives a power cut: each commit is on the disk before it is acknowledged.</summary>
    Full = 2,
}

/// <summary>Database file settings. See reference.conf for their descriptions.</summary>
public sealed record SqliteSettings
{
    public Synchronous Synchronous { get; init; } = Synchronous.Full;

    public int Readers { get; init; } = 3;

    public int MaxGroup { get; init; } = 1000;

    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(5);

    public int WalAutocheckpoint { get; init; } = 1000;

    public static SqliteSettings From(Config config)
    {
        var defaults = new SqliteSettings();
        var synchronous = config.GetString("synchronous", nameof(Synchronous.Full));
        return new()
        {
            Synchronous =
                Enum.TryParse<Synchronous>(synchronous, ignoreCase: true, out var parsed) && Enum.IsDefined(parsed)
                    ? parsed
                    : throw new ConfigurationException($"synchronous = {synchronous}: must be FULL or NORMAL."),
            Readers = GetPositiveInt(config, "readers", defaults.Readers),
            MaxGroup = GetPositiveInt(config, "max-group", defaults.MaxGroup),
            BusyTimeout = config.GetTimeSpan("busy-timeout", defaults.BusyTimeout),
            WalAutocheckpoint = GetPositiveInt(config, "wal-autocheckpoint", defaults.WalAutocheckpoint),
        };
    }

    private static int GetPositiveInt(Config config, string key, int defaultValue)
    {
        var value = config.GetInt(key, defaultValue);
        return value > 0 ? value : throw new ConfigurationException($"{key} = {value}: must be at least 1.");
    }
}
