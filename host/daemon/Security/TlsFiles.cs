namespace IpvlanActors.Daemon.Security;

/// <summary>The paths of this host's PEM credentials, from security.tls.</summary>
public sealed record TlsFiles(string Authorities, string Certificate, string Key)
{
    /// <summary>The host name that the certificate must contain, or empty to skip the check.</summary>
    public string Host { get; init; } = "";

    /// <param name="host">This host's name.</param>
    /// <returns>The paths, or null if none is set and cluster traffic is unencrypted.</returns>
    /// <exception cref="ConfigException">Only some paths are set, or a file is missing.</exception>
    public static TlsFiles? Read(SettingValues config, string host)
    {
        _ = config.Get(SecurityKeys.RequireRole); // It has no effect, but an invalid value is still an error.
        Setting<string>[] keys = [SecurityKeys.Ca, SecurityKeys.Certificate, SecurityKeys.Key];
        var paths = keys.Select(config.Get).ToArray();
        if (paths.All(p => p.Length == 0))
            return null;
        foreach (var (key, path) in keys.Zip(paths))
        {
            if (path.Length == 0)
            {
                throw new ConfigException(
                    $"{key} is not set, but other TLS files are. Set all of ca, certificate and "
                        + "key, or none of them.",
                    keys
                );
            }

            if (!File.Exists(path))
            {
                throw new ConfigException($"{key} = {path}: file not found. Create it with 'ipvland certs'.", key);
            }
        }

        return new(Path.GetFullPath(paths[0]), Path.GetFullPath(paths[1]), Path.GetFullPath(paths[2])) { Host = host };
    }
}
