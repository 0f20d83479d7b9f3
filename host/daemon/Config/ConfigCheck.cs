using System.Collections;
using System.CommandLine;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// <c>ipvland check-config [FILE]</c>: lists all configuration errors, or the effective settings and their sources.
/// </summary>
internal static class ConfigCheck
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
        var config = problems.Count == 0 ? HoconFiles.Load(file, environment) : null;
        List<string> all = [.. problems];
        var unusable = config is null ? null : FindCertificateProblem(config);
        if (unusable is not null)
            all.Add(unusable);
        all.ForEach(error.WriteLine);
        if (config is null || all.Count > 0)
        {
            var outcome = config is null ? "not start" : "not connect to its cluster";
            error.WriteLine($"{all.Count} {(all.Count == 1 ? "error" : "errors")}: ipvland would {outcome}.");
            return InvalidConfigExitCode;
        }

        foreach (var value in SettingCatalog.All.Select(EnrolledSettings.Apply(config).Config.GetRaw))
            output.WriteLine($"{value.Setting} = {value.ToQuotedString(), -32} # {value.Origin ?? "default"}");
        return 0;
    }

    /// <summary>
    /// Finds all errors that prevent startup, by resetting each invalid setting to its default and validating again.
    /// </summary>
    public static IReadOnlyList<string> FindProblems(string? file, IDictionary environment, string? data = null)
    {
        var problems = new List<string>();
        SettingValues config;
        try
        {
            config = HoconFiles.Load(file, environment, onUnknown: problems.Add).With(HostKeys.Data, data, "--data");
        }
        catch (ConfigException e)
        {
            return [e.Message];
        }

        var resetSettings = new HashSet<Setting>();
        while (FindFirstError(config) is { } error)
        {
            var cause = error.Settings.Select(config.GetRaw).FirstOrDefault(v => v.Origin is not null);
            // Skip errors about a setting that this loop reset to its default, since the reset may cause them.
            if (!resetSettings.Overlaps(error.Settings))
            {
                problems.Add(
                    cause is null
                        ? error.Message
                        : $"{cause.Origin}: {error.Message} {ConfigMistakes.Find(cause)?.Advice}".TrimEnd()
                );
            }

            if (cause is null)
                break;
            resetSettings.Add(cause.Setting);
            config = config.With(cause.Setting.Default);
        }

        return problems;
    }

    private static string? FindCertificateProblem(SettingValues config)
    {
        try
        {
            if (DaemonSettings.Read(config, null, null).Tls is { } files)
                HostCredentials.Load(files);
            return null;
        }
        catch (CredentialsException e)
        {
            return $"{SecurityKeys.Certificate}: {e.Message}";
        }
    }

    private static ConfigException? FindFirstError(SettingValues config)
    {
        try
        {
            DaemonSettings.Read(config, null, null);
            return null;
        }
        catch (ConfigException e)
        {
            return e;
        }
    }
}
