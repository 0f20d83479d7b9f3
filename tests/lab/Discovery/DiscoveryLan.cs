using System.Diagnostics;
using System.Net;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.ServiceAddresses;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Discovery;

/// <summary>
/// Two hosts with the L2 network <c>lan</c>. Traefik runs on the client and reads h1's socket. h2 has the containers
/// <c>open</c> and <c>guarded</c>, and h1 has <c>local</c>. Traefik routes to each by its name.
/// </summary>
public sealed class DiscoveryLan() : FailoverLan(hosts: 2)
{
    public const string PasswordHash = "5en6G6MezRroT3XKqkdPOmY";
    public const string EnvironmentValue = "value-of-a-variable";
    public const string ServiceAddress = "192.168.1.90";

    /// <summary>The options for a health check that <see cref="SetHealthy"/> controls.</summary>
    public const string HealthCheck = "--health-cmd '! [ -e /tmp/sick ]' --health-interval 2s --health-retries 1";

    private readonly List<IDisposable> _servers = [];

    /// <summary>Returns the command that starts a web server, whose page is its name.</summary>
    public static string FormatRun(string name, string options) =>
        $"docker run -d --name {name} --hostname {name} --network lan {options} nginx";

    public static async Task SetHealthy(LabHost host, string container, bool healthy)
    {
        var file = $"/proc/{await host.Docker!.GetPid(container)}/root/tmp/sick";
        if (healthy)
            File.Delete(file);
        else
            await File.WriteAllTextAsync(file, "");
    }

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        if (SkipReason is not null)
            return;
        foreach (var host in Hosts)
        {
            await Type(
                host,
                $"docker network create -d {GetDriver(host)} --ipam-driver {GetDriver(host)} --subnet 192.168.1.0/24 "
                    + "--ip-range 192.168.1.128/25 -o parent=eth0 -o discovery=on "
                    + $"-o service_address={ServiceAddress}:80@role=site lan"
            );
        }

        const string Routed = "--restart always --stop-signal KILL -l traefik.enable=true";
        const string Login =
            "-l traefik.http.routers.guarded.middlewares=login@docker "
            + $"-l 'traefik.http.middlewares.login.basicauth.users=admin:{{SHA}}{PasswordHash}/BfQ='";
        await Type(H1, FormatRun("local", Routed));
        await Type(H2, FormatRun("open", $"{Routed} -l prometheus.scrape=true {HealthCheck}"));
        await Type(H2, FormatRun("guarded", $"{Routed} {Login} -e KEY={EnvironmentValue}"));
        StartOnClient(
            Traefik,
            $"--providers.docker.endpoint=unix://{GetSocket(H1)}",
            "--providers.docker.exposedByDefault=false",
            "--providers.providersThrottleDuration=100ms",
            "--log.level=FATAL",
            "--global.checkNewVersion=false"
        );
        await WaitForRoute("open");
    }

    /// <summary>Starts a server that runs until the cluster is disposed.</summary>
    public void StartOnClient(params string[] command) =>
        _servers.Add(new DnsTools.ServerProcess(Process.Start("nsenter", [$"--net={Client.Path}", .. command])));

    /// <summary>Requests a container's page through Traefik.</summary>
    public Task<(HttpStatusCode Status, string Body)> GetSite(string name) => Get($"http://{Gateway}/", name);

    public Task WaitForRoute(string name, HttpStatusCode status = HttpStatusCode.OK) =>
        Eventually.Holds(async () => Assert.Equal((name, status), (name, (await GetSite(name)).Status)), 40, Hosts);

    public override Task DisposeAsync()
    {
        _servers.ForEach(server => server.Dispose());
        return base.DisposeAsync();
    }
}
