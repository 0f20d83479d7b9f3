using System.Collections;
using System.CommandLine;
using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// <c>ipvland check-config [FILE]</c>: lists all configuration errors, or the effective settings and their sources.
/// </summary>
internal static partial class ConfigCheck
{
    private const int InvalidConfigExitCode = 2;

    public static Command Build()
    {
        var file = new Argument<string?>("FILE")
        {
            Description = "Configuration file [default: /etc/ipvland/ipvland.conf].",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command(
            "check-config",
            "List all configuration errors, or show the effective settings and their sources. Example: ipvland "
                + "check-config /etc/ipvland/ipvland.conf"
        )
        {
            file,
        };
        command.SetAction(parsed =>
            Run(
                parsed.GetValue(file) ?? NodeCommand.FindConfigFile(),
                Environment.GetEnvironmentVariables(),
                Console.Out,
                Console.Error
            )
        );
        return command;
    }

    public static int Run(string? file, IDictionary environment, TextWriter output, TextWriter error)
    {
        var problems = FindProblems(file, environment);
        foreach (var problem in problems)
            error.WriteLine(problem);
        if (problems.Count > 0)
        {
            error.WriteLine($"{problems.Count} {(problems.Count == 1 ? "error" : "errors")}: ipvland would not start.");
            return InvalidConfigExitCode;
        }

        var (config, lines) = (HoconFiles.Load(file, environment), GetLineNumbers(file));
        foreach (var setting in HoconFiles.Settings.Order(StringComparer.Ordinal))
        {
            var origin = GetOrigin(setting, file, lines, environment) ?? "default";
            output.WriteLine($"{setting} = {FormatValue(config, setting), -32} # {origin}");
        }

        return 0;
    }

    /// <summary>Finds all errors by resetting each invalid setting to its default and validating again.</summary>
    public static IReadOnlyList<string> FindProblems(string? file, IDictionary environment)
    {
        var (problems, resetSettings) = (new List<string>(), new HashSet<string>(StringComparer.Ordinal));
        try
        {
            var settings = file is null ? [] : HoconFiles.Read(file);
            problems.AddRange(settings.Select(s => HoconFiles.GetUnknownSettingError(s, file!)).OfType<string>());
            var lines = settings.ToDictionary(s => s.Path, s => s.Line, StringComparer.Ordinal);
            while (true)
            {
                var error = FindNextError(
                    settings.Where(s => HoconFiles.Settings.Contains(s.Path)),
                    environment,
                    resetSettings
                );
                if (error is null)
                    return problems;
                var origin = error.Setting is { } settingName ? GetOrigin(settingName, file, lines, environment) : file;
                // Skip follow-on errors.
                if (!resetSettings.Any(c => error.Message.Contains(c, StringComparison.Ordinal)))
                    problems.Add(origin is null ? error.Message : $"{origin}: {error.Message}");
                if (error.Setting is not { } setting || !resetSettings.Add(setting))
                    return problems;
            }
        }
        catch (ConfigException e) // no setting can be read
        {
            return [.. problems, e.Message];
        }
    }

    private static ConfigException? FindNextError(
        IEnumerable<FileSetting> settings,
        IDictionary environment,
        HashSet<string> resetSettings
    )
    {
        var variables = new Hashtable(environment);
        foreach (var setting in resetSettings)
            variables.Remove(HoconFiles.GetVariableName(setting));
        var config = HoconFiles.ApplyOverrides(
            HoconFiles.Reference,
            settings.Where(s => !resetSettings.Contains(s.Path))
        );
        try
        {
            DaemonSettings.Read(HoconFiles.FromEnvironment(variables, config), null, null);
            return null;
        }
        catch (ConfigException e)
        {
            return e;
        }
    }

    private static Dictionary<string, int> GetLineNumbers(string? file) =>
        file is null ? [] : HoconFiles.Read(file).ToDictionary(s => s.Path, s => s.Line, StringComparer.Ordinal);

    /// <returns>The variable or file position that sets the value, or null if the default applies.</returns>
    private static string? GetOrigin(
        string setting,
        string? file,
        Dictionary<string, int> lines,
        IDictionary environment
    ) =>
        environment[HoconFiles.GetVariableName(setting)] is string ? HoconFiles.GetVariableName(setting)
        : lines.TryGetValue(setting, out var line) ? $"{file}:{line}"
        : null;

    private static string FormatValue(Akka.Configuration.Config config, string setting) =>
        config.GetString(setting) is { } text
            ? PasswordRegex().Replace($"\"{text}\"", "$1=...")
            : $"[{string.Join(", ", config.GetStringList(setting).Select(i => $"\"{i}\""))}]";

    /// <summary>Matches the password in a database connection string.</summary>
    [GeneratedRegex("(password|pwd)\\s*=\\s*[^;\"]*", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex PasswordRegex();
}
