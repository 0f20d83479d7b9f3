using System.Diagnostics;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cni;

/// <summary>
/// Acts as a host's container runtime by running plugin processes according to the CNI specification.
/// </summary>
internal sealed class CniRuntime(LabHost host)
{
    /// <summary>The install directory of Debian's containernetworking-plugins package.</summary>
    public const string ReferencePluginDirectory = "/usr/lib/cni";

    public static string PluginDirectory { get; } = Path.Combine(Machine.BinDirectory, "cni");

    /// <param name="json">A JSON object with all configuration keys except cniVersion, name, type and socket.</param>
    public JsonObject CreateConfig(string name, string json, string type = "ipvland", string version = "1.0.0")
    {
        var conf = JsonNode.Parse(json)!.AsObject();
        (conf["cniVersion"], conf["name"], conf["type"]) = (version, name, type);
        if (type == "ipvland")
            conf["socket"] = host.Daemon.Socket;
        return conf;
    }

    /// <summary>Runs ADD and throws if it fails.</summary>
    public async Task<JsonNode> Add(JsonObject conf, Container container, string ifName = "eth0")
    {
        var result = await Run("ADD", conf, container, ifName);
        return result.ExitCode == 0
            ? JsonNode.Parse(result.Out)!
            : throw new LabException($"{result}\n{host.Daemon.LogTail()}");
    }

    /// <summary>Runs DEL and asserts that it succeeds.</summary>
    public async Task Delete(JsonObject conf, Container container, string ifName = "eth0") =>
        Assert.Equal((0, ""), await RunForStatus("DEL", conf, container, ifName));

    public async Task<(int Code, string Out)> Check(
        JsonObject conf,
        JsonNode result,
        Container container,
        string ifName = "eth0"
    )
    {
        var checkConfig = conf.DeepClone().AsObject();
        checkConfig["prevResult"] = result.DeepClone();
        return await RunForStatus("CHECK", checkConfig, container, ifName);
    }

    public async Task<(int Code, string Out)> RunForStatus(
        string command,
        JsonObject conf,
        Container? container = null,
        string ifName = "eth0"
    )
    {
        var result = await Run(command, conf, container, ifName);
        return (result.ExitCode, result.Out);
    }

    /// <summary>
    /// Runs a plugin in the host's namespace. The reference plugins require this, although ours does not.
    /// </summary>
    public async Task<ShellResult> Run(string command, JsonObject conf, Container? container, string ifName = "eth0")
    {
        var type = (string)conf["type"]!;
        var program = Path.Combine(type == "ipvland" ? PluginDirectory : ReferencePluginDirectory, type);
        var start = new ProcessStartInfo("nsenter", [$"--net={host.Namespace.Path}", program])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        (string, string?)[] variables =
        [
            ("CNI_COMMAND", command),
            ("CNI_PATH", $"{PluginDirectory}:{ReferencePluginDirectory}"),
            ("CNI_CONTAINERID", container?.Namespace.Name),
            ("CNI_NETNS", container?.Namespace.Path),
            ("CNI_IFNAME", container is null ? null : ifName),
        ];
        foreach (var (name, value) in variables)
            start.Environment[name] = value;
        using var process = Process.Start(start)!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.StandardInput.WriteAsync(conf.ToJsonString());
        process.StandardInput.Close();
        await process.WaitForExitAsync().WaitAsync(Machine.ScaleTimeout(30));
        return new($"{command} {type} {container?.Name}", process.ExitCode, await output, await errors);
    }
}

/// <summary>A test that is skipped unless the given third-party programs exist. tests/run installs them.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class CniFactAttribute : FactAttribute
{
    public CniFactAttribute(params string[] programs) =>
        Skip = Machine.SkipReason
            ?? (
                programs.FirstOrDefault(p => !File.Exists(p)) is { } missing
                    ? $"{missing} not found. Install containernetworking-plugins, podman and busybox-static."
                    : null
            );
}
