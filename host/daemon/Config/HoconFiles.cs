using System.Collections;
using System.Reflection;
using Akka.Configuration;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// Loads the configuration. The environment overrides the user's file, which overrides the embedded defaults.
/// </summary>
public static class HoconFiles
{
    private const string EnvironmentPrefix = "IPVLAND_";
    private const string Root = "ipvland";

    public static Akka.Configuration.Config Reference { get; } = LoadEmbedded("reference.conf");

    /// <summary>The names of all settings.</summary>
    public static IReadOnlySet<string> Settings { get; } = GetPaths(Reference).ToHashSet(StringComparer.Ordinal);

    /// <summary>The reference file named in messages: next to the installed binary, or in the source tree.</summary>
    public static string ReferenceFile { get; } =
        Path.Combine(AppContext.BaseDirectory, "reference.conf") is var installed && File.Exists(installed)
            ? installed
            : "hocon/reference.conf";

    public static Akka.Configuration.Config Host { get; } = LoadEmbedded("host.conf");

    public static Akka.Configuration.Config Cluster { get; } = LoadEmbedded("cluster.conf");

    /// <summary>Overrides <see cref="Cluster"/> when hosts use mutual TLS.</summary>
    public static Akka.Configuration.Config ClusterTls { get; } = LoadEmbedded("cluster-tls.conf");

    /// <summary>Overrides <see cref="Cluster"/> when the registry may move between hosts.</summary>
    public static Akka.Configuration.Config ClusterSql { get; } = LoadEmbedded("cluster-sql.conf");

    /// <param name="file">The user's file, or null to use only the defaults and the environment.</param>
    /// <exception cref="ConfigException">The file cannot be read, or names a setting that does not exist.</exception>
    public static Akka.Configuration.Config Load(string? file, IDictionary environment)
    {
        var config = Reference;
        if (file is not null)
        {
            var settings = Read(file);
            if (settings.Select(s => GetUnknownSettingError(s, file)).FirstOrDefault(w => w is not null) is { } unknown)
                throw new ConfigException(unknown);
            config = ApplyOverrides(config, settings);
        }

        return FromEnvironment(environment, config);
    }

    /// <exception cref="ConfigException">The file cannot be read or is not valid HOCON.</exception>
    internal static IReadOnlyCollection<FileSetting> Read(string file)
    {
        try
        {
            return HoconReader.Read(ReadText(file));
        }
        catch (HoconException e)
        {
            throw new ConfigException($"{file}:{e.Line}: {e.Message}.");
        }
    }

    /// <summary>Returns an error for an unknown setting, so that typos are not ignored, or null if it exists.</summary>
    internal static string? GetUnknownSettingError(FileSetting setting, string file)
    {
        if (Settings.Contains(setting.Path))
            return null;
        return $"{file}:{setting.Line}: unknown setting {setting.Path}. "
            + (
                Settings.Contains($"{Root}.{setting.Path}")
                    ? $"Did you mean {Root}.{setting.Path}?"
                    : $"See {ReferenceFile} for all settings."
            );
    }

    internal static Akka.Configuration.Config ApplyOverrides(
        Akka.Configuration.Config config,
        IEnumerable<FileSetting> settings
    ) => ConfigurationFactory.ParseString(string.Join('\n', settings.Select(Write))).WithFallback(config);

    private static string Write(FileSetting s) =>
        $"{s.Path} = " + (s.Text is { } text ? Quote(text) : $"[{string.Join(", ", s.Items.Select(Quote))}]");

    private static string ReadText(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigException($"{file} cannot be read: {e.Message}");
        }
    }

    /// <exception cref="ConfigException">A variable refers to an unknown setting.</exception>
    internal static Akka.Configuration.Config FromEnvironment(IDictionary environment, Akka.Configuration.Config config)
    {
        var settings = Settings.ToDictionary(GetVariableName, StringComparer.Ordinal);
        RejectUnknownVariables(environment, settings.Keys);
        foreach (var (name, path) in settings)
        {
            if (environment[name] is string value)
                config = ConfigurationFactory.ParseString($"{path} = {Quote(value)}").WithFallback(config);
        }

        return config;
    }

    /// <summary>Returns the name of the environment variable for a setting.</summary>
    internal static string GetVariableName(string path) =>
        EnvironmentPrefix + path[(Root.Length + 1)..].ToUpperInvariant().Replace('.', '_').Replace('-', '_');

    /// <summary>Rejects unknown variables within known sections. Other variables may serve another purpose.</summary>
    private static void RejectUnknownVariables(IDictionary environment, Dictionary<string, string>.KeyCollection known)
    {
        var sections = Reference
            .GetConfig(Root)
            .Root.GetObject()
            .Items.Where(i => i.Value.IsObject())
            .Select(i => $"{GetVariableName($"{Root}.{i.Key}")}_")
            .ToList();
        foreach (
            var name in environment
                .Keys.OfType<string>()
                .Where(n => !known.Contains(n) && sections.Exists(s => n.StartsWith(s, StringComparison.Ordinal)))
        )
        {
            throw new ConfigException(
                $"environment variable {name} does not match any setting in {ReferenceFile}. For example, "
                    + $"{EnvironmentPrefix}CLUSTER_PORT sets {Root}.cluster.port."
            );
        }
    }

    private static string Quote(string value) =>
        '"'
        + value
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal)
        + '"';

    private static IEnumerable<string> GetPaths(Akka.Configuration.Config config) =>
        config.AsEnumerable().SelectMany(e => GetPaths(e.Key, e.Value));

    private static IEnumerable<string> GetPaths(string path, Akka.Configuration.Hocon.HoconValue value) =>
        value.IsObject() ? value.GetObject().Items.SelectMany(i => GetPaths($"{path}.{i.Key}", i.Value)) : [path];

    private static Akka.Configuration.Config LoadEmbedded(string name)
    {
        using var stream = Assembly.GetExecutingAssembly().GetManifestResourceStream("hocon/" + name)
            ?? throw new InvalidOperationException($"hocon/{name} is not embedded.");
        using var reader = new StreamReader(stream);
        return ConfigurationFactory.ParseString(reader.ReadToEnd());
    }
}

/// <summary>A configuration error. The message names the file or setting and the fix.</summary>
public sealed class ConfigException(string message) : Exception(message)
{
    /// <summary>The setting named at the start of the message, or null if the error is not about one setting.</summary>
    public string? Setting =>
        HoconFiles.Settings.FirstOrDefault(s =>
            Message.StartsWith(s, StringComparison.Ordinal) && Message[s.Length..] is [] or [' ' or ':' or ',', ..]
        );
}
