using System.Collections;
using System.CommandLine;
using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// <c>ipvland check-config [FILE]</c>: lists all configuration errors, or the effective settings and their sources.
/// </summary>
internal static partial class ConfigCheck
{
    private const int WrongConfiguration = 2;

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
                parsed.GetValue(file) ?? NodeCommand.ConfigFile(),
                Environment.GetEnvironmentVariables(),
                Console.Out,
                Console.Error
            )
        );
        return command;
    }

    public static int Run(string? file, IDictionary environment, TextWriter output, TextWriter error)
    {
        var problems = Problems(file, environment);
        foreach (var problem in problems)
            error.WriteLine(problem);
        if (problems.Count > 0)
        {
            error.WriteLine($"{problems.Count} {(problems.Count == 1 ? "error" : "errors")}: ipvland would not start.");
            return WrongConfiguration;
        }

        var (config, lines) = (HoconFiles.Load(file, environment), Lines(file));
        foreach (var setting in HoconFiles.Settings.Order(StringComparer.Ordinal))
        {
            var origin = Origin(setting, file, lines, environment) ?? "default";
            output.WriteLine($"{setting} = {Shown(config, setting), -32} # {origin}");
        }

        return 0;
    }

    /// <summary>Finds all errors by resetting each invalid setting to its default and validating again.</summary>
    public static IReadOnlyList<string> Problems(string? file, IDictionary environment)
    {
        var (problems, corrected) = (new List<string>(), new HashSet<string>(StringComparer.Ordinal));
        try
        {
            var settings = file is null ? [] : HoconFiles.Read(file);
            problems.AddRange(settings.Select(s => HoconFiles.Unknown(s, file!)).OfType<string>());
            var lines = settings.ToDictionary(s => s.Path, s => s.Line, StringComparer.Ordinal);
            while (true)
            {
                var wrong = FindNext(settings.Where(s => HoconFiles.Settings.Contains(s.Path)), environment, corrected);
                if (wrong is null)
                    return problems;
                var origin = wrong.Setting is { } at ? Origin(at, file, lines, environment) : file;
                if (!corrected.Any(c => wrong.Message.Contains(c, StringComparison.Ordinal))) // Skip follow-on errors.
                    problems.Add(origin is null ? wrong.Message : $"{origin}: {wrong.Message}");
                if (wrong.Setting is not { } setting || !corrected.Add(setting))
                    return problems;
            }
        }
        catch (ConfigException e) // no setting can be read
        {
            return [.. problems, e.Message];
        }
    }

    private static ConfigException? FindNext(
        IEnumerable<FileSetting> settings,
        IDictionary environment,
        HashSet<string> corrected
    )
    {
        var others = new Hashtable(environment);
        foreach (var setting in corrected)
            others.Remove(HoconFiles.NameOf(setting));
        var config = HoconFiles.Over(HoconFiles.Reference, settings.Where(s => !corrected.Contains(s.Path)));
        try
        {
            DaemonSettings.Read(HoconFiles.FromEnvironment(others, config), null, null);
            return null;
        }
        catch (ConfigException e)
        {
            return e;
        }
    }

    private static Dictionary<string, int> Lines(string? file) =>
        file is null ? [] : HoconFiles.Read(file).ToDictionary(s => s.Path, s => s.Line, StringComparer.Ordinal);

    /// <returns>The variable or file position that sets the value, or null if the default applies.</returns>
    private static string? Origin(
        string setting,
        string? file,
        Dictionary<string, int> lines,
        IDictionary environment
    ) =>
        environment[HoconFiles.NameOf(setting)] is string ? HoconFiles.NameOf(setting)
        : lines.TryGetValue(setting, out var line) ? $"{file}:{line}"
        : null;

    private static string Shown(Akka.Configuration.Config config, string setting) =>
        config.GetString(setting) is { } text
            ? Password().Replace($"\"{text}\"", "$1=...")
            : $"[{string.Join(", ", config.GetStringList(setting).Select(i => $"\"{i}\""))}]";

    /// <summary>Matches the password in a database connection string.</summary>
    [GeneratedRegex("(password|pwd)\\s*=\\s*[^;\"]*", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Password();
}
