namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Tracks dockerd's version. At boot dockerd starts containers before its API responds, so the last known version is
/// cached in a file. Without one, an old version is assumed, which also works with newer ones.
/// </summary>
/// <param name="file">The cache file, or null to disable caching.</param>
/// <param name="published">Receives the version.</param>
internal sealed class DockerVersion(string? file, Latest<Version?>? published = null)
{
    /// <summary>The Engine API version of Docker 28.</summary>
    public static readonly Version Docker28 = new(1, 48);

    /// <summary>The Engine API version of Docker 29.</summary>
    public static readonly Version Docker29 = new(1, 52);

    private readonly Latest<Version?> _api = Load(file, published ?? new(null));

    /// <summary>
    /// Whether dockerd installs only the default route with the highest gw-priority, and replaces it when that network
    /// is disconnected. Before Docker 28, it installs every network's default route, and fails if two of them have no
    /// gateway.
    /// </summary>
    public bool PicksDefaultRoute => _api.Current >= Docker28;

    /// <summary>
    /// Records that dockerd supports at least this API version, as inferred from a request that it sent.
    /// </summary>
    public void RaiseTo(Version api)
    {
        if (_api.Current < api)
            Set(api);
    }

    /// <param name="api">The newest Engine API version that dockerd supports.</param>
    public void Set(Version api)
    {
        if (_api.Current == api)
            return;
        _api.Current = api;
        try
        {
            if (file is not null)
                File.WriteAllText(file, api.ToString());
        }
        catch (IOException)
        {
            // Ignore a failed cache write (full disk). dockerd's version is detected again after the next start.
        }
    }

    private static Latest<Version?> Load(string? file, Latest<Version?> api)
    {
        api.Current = File.Exists(file) && Version.TryParse(File.ReadAllText(file), out var cached) ? cached : null;
        return api;
    }
}
