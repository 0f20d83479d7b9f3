using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>A test that is skipped unless <see cref="FailoverLan"/> can run and the given programs exist.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TraefikFactAttribute : FactAttribute
{
    public TraefikFactAttribute(params string[] programs) =>
        Skip = FailoverLan.SkipReason ?? Machine.GetSkipReason(programs);
}

/// <summary>
/// Docker hosts from 192.168.1.11 upwards, and a gateway that is also the client. The image <c>nginx</c> is busybox's
/// web server, whose page is the container's host name. The other images run the real Traefik and dnsmasq.
/// </summary>
public abstract class FailoverLan(int hosts)
    : LabCluster(
        new(hosts)
        {
            Subnet = "192.168.1",
            Docker = new($"--dns {Gateway}"),
            SkipReason = SkipReason,
        }
    )
{
    public const string Gateway = "192.168.1.1";

    public static readonly string Traefik = Path.GetFullPath($"{NetavarkPodman.SystemRoot}/../traefik/bin/traefik");

    /// <summary>Traefik has 250 MB, so its containers mount it. It needs the loader, as dnsmasq does.</summary>
    private const string ImportImages = """
        mkdir -p root/bin root/etc root/tmp root/www root/var/run .docker/cli-plugins
        ln -s "$(command -v docker-compose)" .docker/cli-plugins/
        cp "$(command -v busybox)" root/bin/
        for name in sh cat httpd; do ln -s busybox root/bin/$name; done
        ln -s /etc/hostname root/www/index.html
        echo "lab_up 1" > root/www/metrics
        printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' > root/etc/passwd
        cp -L --parents /usr/sbin/dnsmasq $(ldd /usr/sbin/dnsmasq | grep -o '/[^ ]*') root/
        import() { tar -C root -c . | docker import "${@:2}" - $1; }
        import traefik -c 'ENTRYPOINT ["/traefik"]'
        import nginx -c 'CMD ["httpd", "-f", "-h", "/www"]' -c 'EXPOSE 80'
        import dockurr/dnsmasq
        """;

    public static string? SkipReason =>
        Machine.GetSkipReason([.. Dockerd.Programs, DnsTools.Dnsmasq])
        ?? NatFactAttribute.SkipReason
        ?? (File.Exists(Traefik) ? null : "Traefik not found. Install micromamba, with which tests/run fetches it.");

    public Netns Client { get; private set; } = null!;

    /// <summary>Returns a host's directory for Compose files.</summary>
    public static string GetFolder(LabHost host) => Path.GetDirectoryName(host.Daemon.Socket)!;

    /// <summary>Returns a host's discovery socket. The hosts share /run, so they cannot use the default.</summary>
    public static string GetSocket(LabHost host) => $"{GetFolder(host)}/discovery/docker.sock";

    /// <summary>Runs shell commands on a host and returns their output. Throws if one fails.</summary>
    public static async Task<string> Type(LabHost host, string commands)
    {
        var script = $"""
            cd {GetFolder(host)}
            export PATH="{Machine.BinDirectory}:$PATH" DOCKER_CONFIG=$PWD/.docker
            export IPVLAND_SOCKET={host.Daemon.Socket} DOCKER_HOST=unix://{host.Docker!.Socket}
            {commands}
            """;
        var result = await Shell.Run("nsenter", [$"--net={host.Namespace.Path}", "bash", "-ec", script], seconds: 60);
        return result.ExitCode == 0 ? result.Out.Trim() : throw new LabException($"{result}\n{host.Daemon.LogTail()}");
    }

    /// <summary>Returns the hosts of the running containers that a host's discovery socket lists.</summary>
    public static async Task<string[]> ListDiscoveredHosts(LabHost host)
    {
        using var api = Dockerd.CreateUnixSocketClient(GetSocket(host));
        var containers = JsonNode.Parse(await api.GetStringAsync("/containers/json"))!.AsArray();
        return [.. containers.Select(c => $"{c!["Labels"]!["ipvland.host"]}").Order(StringComparer.Ordinal)];
    }

    public override async Task InitializeAsync()
    {
        if (SkipReason is not null)
            return;
        await Assemble();
        foreach (var host in Hosts)
        {
            host.Daemon.Config = host.Daemon.Config with
            {
                ExtraSettings = $"discovery.socket = \"{GetSocket(host)}\"",
            };
        }

        await Form();
        await Task.WhenAll(Hosts.Select(host => Type(host, ImportImages)));
    }

    /// <summary>Extends <see cref="LabCluster.PowerOff"/> to Docker, whose end the daemon must not see.</summary>
    public async Task CutPower(LabHost host)
    {
        await DeleteUplink(host);
        await host.Daemon.Kill();
        await host.Docker!.PowerOff();
        await PowerOff(host);
    }

    public async Task PowerOn(LabHost host)
    {
        await RestoreUplink(host);
        await host.Namespace.Ip($"route add default via {Gateway}");
        await StartPrograms(host);
    }

    /// <summary>Sends a request from <see cref="Client"/> on a new connection. Throws without a response.</summary>
    public async Task<(HttpStatusCode Status, string Body)> Get(string url, string? site = null, double seconds = 5)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = Connect };
        using var http = new HttpClient(handler) { Timeout = Machine.ScaleTimeout(seconds) };
        http.DefaultRequestHeaders.Host = site;
        try
        {
            using var response = await http.GetAsync(url);
            return (response.StatusCode, (await response.Content.ReadAsStringAsync()).Trim());
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw new LabException($"GET {url}: {e.Message}", e);
        }
    }

    protected override async Task Prepare()
    {
        foreach (var (index, host) in Hosts.Index())
        {
            await Renumber(host, 11 + index);
            await host.Namespace.Ip($"route add default via {Gateway}");
        }

        Client = await AddRouter($"{Gateway}/24");
    }

    private async ValueTask<Stream> Connect(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = AddressEcho.Open(Client.Path, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(
                IPAddress.Parse(context.DnsEndPoint.Host),
                context.DnsEndPoint.Port,
                cancellation
            );
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
