extern alias cni;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Builder;
using CniEnvironment = cni::IpvlanActors.Cni.CniEnvironment;
using Plugin = cni::IpvlanActors.Cni.Plugin;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>
/// Runs the plugin in process against a full node and its API, with only the kernel faked. Also plays the container
/// runtime, including the state it keeps between calls.
/// </summary>
internal sealed class CniNode : IAsyncDisposable
{
    public const string Subnet = "10.1.0.0/16";
    private readonly string _folder = Directory.CreateTempSubdirectory("cni-").FullName;
    private WebApplication? _api;

    private CniNode() => Socket = Path.Combine(_folder, "api.sock");

    public TestHost Host { get; } = new() { DefaultLink = "eth0" };

    public TestNode Node { get; private set; } = null!;

    public string Socket { get; }

    public WebApplication Api => _api!;

    /// <summary>The directory passed as CNI_PATH.</summary>
    public string PluginDirectory => _folder;

    public string PendingRemovalsDirectory => Socket + ".removed";

    public static async Task<CniNode> Start()
    {
        var node = new CniNode();
        await node.StartNode();
        return node;
    }

    public async Task StartNode()
    {
        Node = await Host.Start();
        var settings = DaemonSettings.Read(HoconFiles.Load(null, new Dictionary<string, string>()), _folder, Socket);
        var removals = new IpvlanActors.Daemon.Runtimes.Cni.DeferredCniRemovals(Socket, Node.DaemonNode.Commands);
        await removals.Apply();
        _api = await ApiServer.Start(new(Node.DaemonNode, settings, Stopwatch.GetTimestamp(), DateTimeOffset.UtcNow));
        await removals.Apply();
    }

    /// <summary>Simulates kill -9: unjournaled state is lost, while containers and kernel state remain.</summary>
    public async Task KillNode()
    {
        if (_api is not null)
            await _api.DisposeAsync();
        _api = null;
        await Host.Stop();
        File.Delete(Socket);
    }

    /// <summary>Builds a network configuration, as found in <c>/etc/cni/net.d</c>, for the given CNI version.</summary>
    /// <param name="keys">Keys to add or override. A null value removes the key.</param>
    public JsonObject Conf(string version = "1.1.0", params (string Key, JsonNode? Value)[] keys)
    {
        var conf = new JsonObject
        {
            ["cniVersion"] = version,
            ["name"] = "pods",
            ["type"] = "ipvland",
            ["socket"] = Socket,
            ["master"] = "eth0",
            ["ipam"] = new JsonObject { ["type"] = "ipvland", ["subnet"] = Subnet },
        };
        foreach (var (key, value) in keys)
        {
            conf.Remove(key);
            if (value is not null)
                conf[key] = value.DeepClone();
        }

        return conf;
    }

    public static JsonObject ParseObject(string json) => JsonNode.Parse(json)!.AsObject();

    public Task<CniRunResult> Add(JsonObject conf, string container, string args = "", string ifName = "eth0") =>
        Run("ADD", conf, container, args, ifName);

    /// <summary>Runs ADD and returns its result. Throws if it fails.</summary>
    public async Task<JsonNode> AddOrThrow(
        JsonObject conf,
        string container,
        string args = "",
        string ifName = "eth0"
    ) => (await Add(conf, container, args, ifName)).Result();

    public Task<CniRunResult> Delete(JsonObject conf, string container, string ifName = "eth0") =>
        Run("DEL", conf, container, "", ifName);

    public Task<CniRunResult> Check(JsonObject conf, JsonNode result, string container, string ifName = "eth0")
    {
        var checkConfig = conf.DeepClone().AsObject();
        checkConfig["prevResult"] = result.DeepClone();
        return Run("CHECK", checkConfig, container, "", ifName);
    }

    /// <summary>Runs STATUS, checks that it succeeds, and returns its warnings.</summary>
    public async Task<string> GetStatusWarnings(JsonObject conf)
    {
        using var warnings = new MemoryStream();
        Xunit.Assert.Equal(new(0, ""), await Run("STATUS", conf, warnings: warnings));
        return Encoding.UTF8.GetString(warnings.ToArray());
    }

    public Task<CniRunResult> Run(
        string command,
        JsonObject conf,
        string container = "",
        string args = "",
        string ifName = "eth0",
        Stream? warnings = null
    ) =>
        Run(
            new()
            {
                ["CNI_COMMAND"] = command,
                ["CNI_CONTAINERID"] = container,
                ["CNI_NETNS"] = container.Length > 0 ? $"/run/netns/{container}" : "",
                ["CNI_IFNAME"] = container.Length > 0 ? ifName : "",
                ["CNI_ARGS"] = args,
                ["CNI_PATH"] = PluginDirectory,
            },
            conf.ToJsonString(),
            warnings
        );

    /// <summary>Runs the plugin on a dedicated thread, because it blocks while waiting for the node.</summary>
    public static Task<CniRunResult> Run(Dictionary<string, string> variables, string input, Stream? warnings = null) =>
        Task.Factory.StartNew(
            () =>
            {
                using var output = new MemoryStream();
                var environment = new CniEnvironment(
                    new MemoryStream(Encoding.UTF8.GetBytes(input)),
                    output,
                    variables.GetValueOrDefault
                )
                {
                    Warnings = warnings ?? Stream.Null,
                };
                var code = Plugin.Run(environment);
                return new CniRunResult(code, Encoding.UTF8.GetString(output.ToArray()));
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    /// <summary>Installs a shell IPAM plugin that logs each call and then runs the script.</summary>
    /// <param name="script">Shell code that can read $CNI_COMMAND and the configuration in $conf.</param>
    public void InstallPlugin(string name, string script)
    {
        var file = Path.Combine(PluginDirectory, name);
        File.WriteAllText(
            file,
            "#!/bin/sh\nconf=$(cat)\necho \"$CNI_COMMAND $CNI_CONTAINERID\" >> "
                + $"{PluginDirectory}/{name}.log\n{script}\n"
        );
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    public string[] GetPluginCalls(string plugin) =>
        File.Exists($"{PluginDirectory}/{plugin}.log") ? File.ReadAllLines($"{PluginDirectory}/{plugin}.log") : [];

    public async ValueTask DisposeAsync()
    {
        await KillNode();
        await Host.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}

/// <summary>The plugin's exit code and output.</summary>
internal sealed record CniRunResult(int Exit, string Out)
{
    public JsonNode Result() =>
        Exit == 0 && Out.Length > 0 ? JsonNode.Parse(Out)! : throw new InvalidOperationException(ToString());

    public (int Code, string Text) Error()
    {
        var error = Exit != 0 ? JsonNode.Parse(Out)! : throw new InvalidOperationException(ToString());
        return ((int)error["code"]!, (string)error["msg"]!);
    }

    public override string ToString() => $"exit code {Exit}: {Out}";
}
