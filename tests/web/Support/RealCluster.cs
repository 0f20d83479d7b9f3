using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Web.Support;

/// <summary>
/// Runs the daemons h1, h2 and h3 on one switch. A shell in new network, mount and PID namespaces starts them, so
/// nothing outlives it. The browser reaches h1's page through a tunnel on another port, as with ssh.
/// </summary>
public sealed class RealCluster : IAsyncLifetime
{
    public const string LongName = "customer-portal-production-backend-worker-";
    private const string Unshare = "unshare --net --mount --pid --fork --mount-proc --kill-child";
    private const string ExitMarker = "exit code ";
    private static readonly string[] Hosts = ["h1", "h2", "h3"];

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-page-").FullName;
    private readonly List<IDisposable> _resources = [];
    private readonly Dictionary<string, HttpClient> _apis = [];
    private Process? _shell;
    private Task? _populated;

    /// <summary>The reason why this machine cannot run the cluster, or null.</summary>
    public static string? SkipReason { get; } = Probe();

    /// <summary>The link to h1's page.</summary>
    public Uri Link { get; private set; } = null!;

    /// <summary>Starts the daemons, each standalone and empty.</summary>
    public async Task InitializeAsync()
    {
        if ((Browser.SkipReason ?? SkipReason) is not null)
            return;
        _shell = Process.Start(
            new ProcessStartInfo("env", $"{Unshare} bash")
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        await Run(
            $$"""
            ipvlanctl() { dotnet '{{AppContext.BaseDirectory}}ipvlanctl.dll' "$@"; }
            cd '{{_folder}}' && mount -t tmpfs tmpfs /run && declare -A PID &&
            ip link add br0 up type bridge && ip address add 10.0.0.254/24 dev br0 &&
            for n in 1 2 3; do
              ip netns add h$n && ip link add p$n up master br0 type veth peer name eth0 netns h$n &&
              printf '%s\n' 'link set lo up' 'link set eth0 up' "address add 10.0.0.$n/24 dev eth0" \
                'route add default via 10.0.0.254' | ip -n h$n -batch - || break
              echo "ipvland { host.name = h$n, docker.enabled = off }" > h$n.conf
              nsenter --net=/run/netns/h$n dotnet '{{AppContext.BaseDirectory}}ipvland.dll' --config h$n.conf \
                --data "$PWD/h$n" --socket "$PWD/h$n.sock" < /dev/null &> '{{Browser.ScreenshotDirectory}}'/h$n.log &
              PID[h$n]=$! && disown
            done && [ ${#PID[@]} = 3 ]
            """
        );
        foreach (var host in Hosts)
        {
            _apis[host] = CreateClient(Path.Combine(_folder, $"{host}.sock"));
            await WaitFor(host, "page", _ => true);
        }

        var page = new Uri((string)(await Send("h1", HttpMethod.Get, "page"))["url"]!);
        var tunnel = Keep(new TcpListener(IPAddress.Loopback, 0));
        tunnel.Start();
        _ = Forward(tunnel, page.Port);
        Link = new UriBuilder(page) { Port = ((IPEndPoint)tunnel.LocalEndpoint).Port }.Uri;
    }

    public async Task DisposeAsync()
    {
        _resources.ForEach(resource => resource.Dispose());
        if (_shell is not null)
        {
            _shell.StandardInput.Close();
            await _shell.WaitForExitAsync();
            _shell.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Forms the cluster, and starts its containers and their connections, once.</summary>
    public Task Populate() => _populated ??= PopulateOnce();

    /// <summary>Runs commands in the shell, where <c>${PID[h1]}</c> is the process of a daemon.</summary>
    public async Task Run(string commands)
    {
        await _shell!.StandardInput.WriteLineAsync($"{{ {commands}\n}} < /dev/null 2>&1; echo \"{ExitMarker}$?\"");
        var output = "";
        while (!output.Contains(ExitMarker, StringComparison.Ordinal))
            output += $"{await _shell.StandardOutput.ReadLineAsync() ?? ExitMarker}\n";
        Assert.True(output.EndsWith($"{ExitMarker}0\n", StringComparison.Ordinal), $"{commands}\n{output}");
    }

    /// <summary>Starts a container, and returns its endpoint.</summary>
    /// <param name="service">The Compose service as <c>PROJECT/SERVICE</c>, or null.</param>
    public async Task<JsonNode> Join(
        string host,
        string network,
        string name,
        string? service = null,
        string? ip = null,
        string[]? publish = null
    )
    {
        await Run($"[ -e /run/netns/{name} ] || ip netns add {name}");
        await WaitFor(host, $"networks/{network}", n => (string?)n["state"] == "ready");
        var names = service?.Split('/') is [var project, var own] ? new { project, service = own } : null;
        return await Send(
            host,
            HttpMethod.Post,
            "endpoints",
            new
            {
                network,
                netns = name,
                name,
                ip,
                publish,
                names,
            }
        );
    }

    public async Task<JsonNode> Send(string host, HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        using var response = await _apis[host].SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode
            ? JsonNode.Parse(text.Length > 0 ? text : "{}")!
            : throw new HttpRequestException($"{method} {path} on {host}: {text}");
    }

    private static string? Probe()
    {
        if (!Environment.IsPrivilegedProcess)
            return "needs root.";
        const string Script =
            "ip link add br0 type bridge && ip link add p0 type veth && ip link add link p0 type macvlan && "
            + "nft 'table inet t { chain c { type nat hook postrouting priority 0; masquerade; }; }'";
        using var probe = Process.Start("sh", ["-c", $"{Unshare} sh -c \"{Script}\" 2> /dev/null"]);
        probe.WaitForExit();
        return probe.ExitCode == 0
            ? null
            : "needs a kernel with bridges, macvlan and NAT, and the programs ip and nft.";
    }

    private static async Task Pump(Socket from, Socket to)
    {
        try
        {
            await using var source = new NetworkStream(from, ownsSocket: true);
            await using var target = new NetworkStream(to, ownsSocket: true);
            await source.CopyToAsync(target);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The other direction has closed both sockets.
        }
    }

    private async Task PopulateOnce()
    {
        await Send("h1", HttpMethod.Post, "cluster/init", new { });
        var token = (string?)(await Send("h1", HttpMethod.Post, "cluster/tokens", new { }))["token"];
        await Task.WhenAll(
            Hosts[1..].Select(host => Send(host, HttpMethod.Post, "cluster/join", new { address = "10.0.0.1", token }))
        );
        foreach (var host in Hosts)
            await WaitFor(host, "status", s => (string?)s["state"] == "ready" && (int?)s["cluster"]?["hosts"] == 3);
        foreach (var (name, subnet) in new[] { ("shop", "10.10.0.0/16"), ("portal", "10.20.0.0/16") })
        {
            var (subnets, options) = (new[] { subnet }, new { nat = "on" });
            await Send(
                "h1",
                HttpMethod.Post,
                "networks",
                new
                {
                    name,
                    subnets,
                    options,
                }
            );
        }

        await Join("h1", "shop", "shop-db-1", "shop/db", "10.10.0.7");
        await Join("h1", "shop", "shop-cache-1", "shop/cache", "10.10.0.70");
        await Join("h2", "shop", "shop-web-1", "shop/web", publish: ["8080:80", "8443:443"]);
        await Join("h3", "shop", "shop-web-2", "shop/web", publish: ["8081:80"]);
        await Join("h1", "portal", "customer-portal-api-1", "customer-portal/api", "10.20.0.9", ["9000:9000"]);
        await Join("h2", "portal", $"{LongName}1", "customer-portal/worker");
        await Join("h3", "portal", $"{LongName}2", "customer-portal/worker");

        await Connect("shop-db-1", "10.10.0.7:5432", 400_000, "shop-web-1", "shop-web-2");
        await Connect("shop-cache-1", "10.10.0.70:6379", 30_000, "shop-web-1");
        await Connect("customer-portal-api-1", "10.20.0.9:9000", 8000, $"{LongName}1", $"{LongName}2");
    }

    /// <summary>Opens a connection from each client, over which the server sends some bytes.</summary>
    private async Task Connect(string server, string address, int bytes, params string[] clients)
    {
        using var listener = await CreateSocket(server);
        listener.Bind(IPEndPoint.Parse(address));
        listener.Listen();
        foreach (var name in clients)
        {
            var client = Keep(await CreateSocket(name));
            await client.ConnectAsync(IPEndPoint.Parse(address));
            var sending = Keep(await listener.AcceptAsync()).SendAsync(new byte[bytes]);
            await using var stream = new NetworkStream(client);
            await stream.ReadExactlyAsync(new byte[bytes]);
            await sending;
        }
    }

    private async Task Forward(TcpListener tunnel, int port)
    {
        while (true)
        {
            var (outer, inner) = (await tunnel.AcceptSocketAsync(), await CreateSocket("h1"));
            await inner.ConnectAsync(IPAddress.Loopback, port);
            _ = Task.WhenAll(Pump(outer, inner), Pump(inner, outer));
        }
    }

    /// <summary>Creates a socket in a network namespace, on a thread that ends afterwards.</summary>
    private Task<Socket> CreateSocket(string netns) =>
        Task.Factory.StartNew(
            () =>
            {
                using var file = File.OpenHandle($"/proc/{_shell!.Id}/root/run/netns/{netns}");
                Assert.Equal(0, Tmds.Linux.LibC.setns((int)file.DangerousGetHandle(), Tmds.Linux.LibC.CLONE_NEWNET));
                return new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private Task WaitFor(string host, string path, Func<JsonNode, bool> condition) =>
        Eventually.True(
            async () =>
            {
                try
                {
                    return condition(await Send(host, HttpMethod.Get, path));
                }
                catch (HttpRequestException)
                {
                    return false;
                }
            },
            $"{host} serves the expected {path}; its log is in {Browser.ScreenshotDirectory}"
        );

    private HttpClient CreateClient(string path)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (_, cancellation) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        return Keep(new HttpClient(handler) { BaseAddress = new("http://localhost/v1/") });
    }

    private T Keep<T>(T resource)
        where T : IDisposable
    {
        _resources.Add(resource);
        return resource;
    }
}

/// <summary>A test that is skipped unless the machine can run a browser and a <see cref="RealCluster"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RealClusterFactAttribute : FactAttribute
{
    public RealClusterFactAttribute() => Skip = Browser.SkipReason ?? RealCluster.SkipReason;
}
