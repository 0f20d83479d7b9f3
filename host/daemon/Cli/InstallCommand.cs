using System.CommandLine;
using System.Text.Json;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland install-cni</c>: puts the CNI plugin where container runtimes look for it. For hosts that run the node as
/// a container, whose image has no shell that could copy a file.
/// </summary>
internal static class InstallCommand
{
    private const string PluginName = "ipvland";

    /// <summary>The suffix for partly written files, which runtimes must not read as configuration.</summary>
    private const string TempSuffix = ".new";

    private static readonly string[] ConfigExtensions = [".conflist", ".conf", ".json"];

    /// <summary>
    /// The CNI plugin's directory relative to the daemon binary, in the image, a source build and the packages.
    /// </summary>
    private static readonly string[] PluginFolders = ["../cni", "cni", "../../lib/cni"];

    private const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    internal const UnixFileMode ConfigMode = Readable | UnixFileMode.UserWrite;

    private const UnixFileMode ExecutableMode =
        Readable
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherExecute;

    public static Command Build()
    {
        var pluginDirectory = new Option<string>("--bin")
        {
            Description = "CNI plugin directory of the container runtime",
            HelpName = "DIR",
            DefaultValueFactory = _ => "/opt/cni/bin",
        };
        var sourceDirectory = new Option<string?>("--networks")
        {
            Description = "Also install any network configurations found in this directory",
            HelpName = "DIR",
        };
        var configDirectory = new Option<string>("--conf")
        {
            Description = "CNI configuration directory of the container runtime",
            HelpName = "DIR",
            DefaultValueFactory = _ => "/etc/cni/net.d",
        };
        var command = new Command(
            "install-cni",
            "Install the CNI plugin for this host's container runtimes. Files are replaced atomically, so it is safe "
                + "to run again, even while containers are starting."
        )
        {
            pluginDirectory,
            sourceDirectory,
            configDirectory,
        };
        command.SetAction(parsed =>
            Run(
                FindPlugin(AppContext.BaseDirectory),
                parsed.GetRequiredValue(pluginDirectory),
                parsed.GetValue(sourceDirectory),
                parsed.GetRequiredValue(configDirectory),
                Console.Out,
                Console.Error
            )
        );
        return command;
    }

    /// <param name="sourceDirectory">The directory of configurations to install, or null for only the plugin.</param>
    /// <returns>
    /// 0 on success, 1 if a write failed, or 2 if a configuration is invalid and nothing was changed.
    /// </returns>
    internal static int Run(
        string plugin,
        string pluginDirectory,
        string? sourceDirectory,
        string configDirectory,
        TextWriter output,
        TextWriter error
    )
    {
        try
        {
            var networks = sourceDirectory is null ? [] : FindNetworkConfigs(sourceDirectory);
            InstallFile(plugin, Path.Combine(pluginDirectory, PluginName), ExecutableMode, output);
            foreach (var file in networks)
            {
                var target = Path.Combine(configDirectory, Path.GetFileName(file));
                InstallFile(file, target, ConfigMode, output);
            }

            return 0;
        }
        catch (ConfigException e)
        {
            error.WriteLine($"ipvland install-cni: {e.Message}");
            return 2;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"ipvland install-cni: {e.Message}");
            return 1;
        }
    }

    private static string FindPlugin(string program) =>
        PluginFolders
            .Select(folder => Path.GetFullPath(Path.Combine(program, folder, PluginName)))
            .FirstOrDefault(File.Exists)
        ?? Path.Combine(program, "cni", PluginName);

    internal static IEnumerable<string> ListNetworkConfigs(string folder) =>
        Directory.EnumerateFiles(folder).Where(f => ConfigExtensions.Contains(Path.GetExtension(f)));

    /// <exception cref="ConfigException">A configuration is malformed or names no plugin.</exception>
    internal static List<string> FindNetworkConfigs(string folder)
    {
        var files = ListNetworkConfigs(folder).Order(StringComparer.Ordinal).ToList();
        foreach (var file in files)
            Validate(file);
        return files;
    }

    private static void Validate(string file)
    {
        try
        {
            using var json = JsonDocument.Parse(File.ReadAllBytes(file));
            var key = Path.GetExtension(file) == ".conflist" ? "plugins" : "type";
            if (json.RootElement.ValueKind != JsonValueKind.Object || !json.RootElement.TryGetProperty(key, out _))
            {
                throw new ConfigException(
                    $"{file} is missing the required field \"{key}\". Use the extension .conflist for a file with "
                        + "\"plugins\", and .conf for a single plugin."
                );
            }
        }
        catch (JsonException e)
        {
            throw new ConfigException(
                $"{file} is not valid JSON (line {e.LineNumber + 1}, column {e.BytePositionInLine + 1})."
            );
        }
    }

    private static void InstallFile(string source, string target, UnixFileMode mode, TextWriter output) =>
        output.WriteLine(
            $"{target} {(Replace(target, File.ReadAllBytes(source), mode) ? "installed" : "is up to date")}"
        );

    /// <summary>Replaces a file atomically. Processes that have the old file open keep its contents.</summary>
    /// <returns>False if the file already had this content.</returns>
    internal static bool Replace(string target, byte[] bytes, UnixFileMode mode)
    {
        if (
            new FileInfo(target) is { Exists: true, LinkTarget: null }
            && File.ReadAllBytes(target).SequenceEqual(bytes)
        )
        {
            return false;
        }

        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        var tempPath = target + TempSuffix;
        File.Delete(tempPath);
        using (
            var file = new FileStream(
                tempPath,
                new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write }
            )
        )
        {
            file.Write(bytes);
            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Flush(flushToDisk: true);
        }

        File.Move(tempPath, target, overwrite: true);
        return true;
    }
}
