namespace IpvlanActors.Daemon.Config;

/// <summary>
/// Lists all daemon settings. Parsing, environment variables, <c>check-config</c>, reloading, hocon/reference.conf and
/// host/manual/settings.md all derive from the declarations in these groups.
/// </summary>
internal static class SettingCatalog
{
    public static IReadOnlyList<SettingGroup> Groups { get; } =
    [
        HostKeys.Group,
        ClusterKeys.Group,
        SecurityKeys.Group,
        NetworkKeys.Group,
        DnsKeys.Group,
        ApiKeys.Group,
        KubernetesKeys.Group,
    ];

    /// <summary>All settings, sorted by name.</summary>
    public static IReadOnlyList<Setting> All { get; } =
    [.. Groups.SelectMany(g => g.Settings).OrderBy(s => s.Name, StringComparer.Ordinal)];

    /// <returns>The setting with this full name, or null if there is none.</returns>
    public static Setting? Find(string name) => All.FirstOrDefault(s => s.Name == name);
}

/// <summary>Settings that are documented together, in declaration order.</summary>
internal sealed class SettingGroup(string title)
{
    private readonly List<Setting> _settings = [];

    public string Title => title;

    public IReadOnlyList<Setting> Settings => _settings;

    /// <summary>Declares a setting. <see cref="Setting"/> describes the parameters.</summary>
    public Setting<T> Add<T>(
        string key,
        SettingType<T> type,
        string? defaultText,
        string description,
        bool isReloadable = false,
        Func<string, string>? redact = null
    )
    {
        var setting = new Setting<T>(key, type, defaultText, description)
        {
            IsReloadable = isReloadable,
            Redact = redact,
        };
        _settings.Add(setting);
        return setting;
    }
}
