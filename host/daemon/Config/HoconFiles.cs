using System.Collections;
using System.Reflection;
using Akka.Configuration;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// Loads the configuration. The environment overrides the user's file, which overrides the declared defaults.
/// </summary>
public static class HoconFiles
{
    /// <summary>The reference file named in messages: the installed one, or else the one in the source tree.</summary>
    public static string ReferenceFile { get; } = FindReferenceFile(AppContext.BaseDirectory);

    public static Akka.Configuration.Config Host { get; } = LoadEmbedded("host.conf");

    public static Akka.Configuration.Config Cluster { get; } = LoadEmbedded("cluster.conf");

    /// <summary>Overrides <see cref="Cluster"/> when hosts use mutual TLS.</summary>
    public static Akka.Configuration.Config ClusterTls { get; } = LoadEmbedded("cluster-tls.conf");

    /// <summary>Overrides <see cref="Cluster"/> when the registry may move between hosts.</summary>
    public static Akka.Configuration.Config ClusterSql { get; } = LoadEmbedded("cluster-sql.conf");

    /// <param name="file">The user's file, or null to use only the defaults and the environment.</param>
    /// <exception cref="ConfigException">The file cannot be read, or names a setting that does not exist.</exception>
    public static SettingValues Load(string? file, IDictionary environment) =>
        Load(file, environment, onUnknown: message => throw new ConfigException(message));

    /// <param name="onUnknown">Receives an error message for each unknown setting or variable.</param>
    /// <exception cref="ConfigException">The file cannot be read or is not valid HOCON.</exception>
    internal static SettingValues Load(string? file, IDictionary environment, Action<string> onUnknown)
    {
        var config = SettingValues.Defaults;
        foreach (var entry in file is null ? [] : Read(file))
        {
            var origin = $"{file}:{entry.Line}";
            if (SettingCatalog.Find(entry.Path) is { } setting)
                config = config.With(ToValue(entry, setting, origin));
            else
                onUnknown($"{origin}: unknown setting {entry.Path}. {GetHint(entry.Path)}");
        }

        foreach (var name in FindUnknownVariables(environment))
        {
            onUnknown(
                $"environment variable {name} does not match any setting in {ReferenceFile}. For example, "
                    + $"{ClusterKeys.Port.Variable} sets {ClusterKeys.Port}."
            );
        }

        foreach (var setting in SettingCatalog.All)
        {
            if (environment[setting.Variable] is string text)
                config = config.With(new(setting, text.Trim(), [], setting.Variable) { HasUnquotedText = true });
        }

        return config;
    }

    /// <summary>The packages put the program in /usr/libexec/ipvland, and the file in /usr/lib/ipvland.</summary>
    internal static string FindReferenceFile(string programDirectory)
    {
        string[] candidates = ["reference.conf", "../../lib/ipvland/reference.conf"];
        return candidates.Select(c => Path.GetFullPath(c, programDirectory)).FirstOrDefault(File.Exists)
            ?? "hocon/reference.conf";
    }

    private static SettingValue ToValue(FileSetting entry, Setting setting, string origin) =>
        new(setting, entry.Text?.Trim(), [.. entry.Items.Select(i => i.Trim())], origin)
        {
            HasUnquotedText = entry.HasUnquotedText,
            IsFailedAppend = entry.IsFailedAppend,
        };

    private static IReadOnlyCollection<FileSetting> Read(string file)
    {
        try
        {
            return HoconReader.Read(CredentialFile.ReadAllText(file));
        }
        catch (HoconException e)
        {
            throw new ConfigException($"{file}:{e.Line}: {e.Message}.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigException($"{file} cannot be read: {e.Message}");
        }
    }

    private static string GetHint(string unknownName) =>
        SettingCatalog.Find(Setting.Prefix + unknownName) is { } setting
            ? $"Did you mean {setting}?"
            : $"See {ReferenceFile} for all settings.";

    /// <summary>
    /// Finds environment variables that have a known prefix, such as IPVLAND_CLUSTER_, but match no setting. Other
    /// variables may serve another purpose.
    /// </summary>
    private static IEnumerable<string> FindUnknownVariables(IDictionary environment)
    {
        var sections = SettingCatalog
            .All.Select(s => s.Key.Split('.'))
            .Where(parts => parts.Length > 1)
            .Select(parts => $"{Setting.GetVariableName(parts[0])}_")
            .ToList();
        return environment
            .Keys.OfType<string>()
            .Where(name => sections.Exists(s => name.StartsWith(s, StringComparison.Ordinal)))
            .Except(SettingCatalog.All.Select(s => s.Variable), StringComparer.Ordinal);
    }

    private static Akka.Configuration.Config LoadEmbedded(string name)
    {
        using var stream = Assembly.GetExecutingAssembly().GetManifestResourceStream("hocon/" + name)
            ?? throw new InvalidOperationException($"hocon/{name} is not embedded.");
        using var reader = new StreamReader(stream);
        return ConfigurationFactory.ParseString(reader.ReadToEnd());
    }
}
