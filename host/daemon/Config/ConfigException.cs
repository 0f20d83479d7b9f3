namespace IpvlanActors.Daemon.Config;

/// <summary>A configuration error. The message names the file or setting and the fix.</summary>
public sealed class ConfigException(string message, params IReadOnlyList<Setting> settings) : Exception(message)
{
    /// <summary>
    /// The settings whose values cause the error, most relevant first. <see cref="ConfigCheck"/> uses them to locate
    /// the error and to suppress follow-on errors.
    /// </summary>
    public IReadOnlyList<Setting> Settings => settings;
}
