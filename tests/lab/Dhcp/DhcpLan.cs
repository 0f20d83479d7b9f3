using System.Diagnostics;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>
/// Runs dnsmasq, Kea or ISC dhcpd on a namespace's eth0 in 192.168.1.0/24. The pool is 192.168.1.100 to 192.168.1.199,
/// and leases survive a restart of the server.
/// </summary>
internal sealed class DhcpLan(Netns router) : IAsyncDisposable
{
    public const string Dnsmasq = "/usr/sbin/dnsmasq";
    public const string Kea = "/usr/sbin/kea-dhcp4";
    public const string Dhcpd = "/usr/sbin/dhcpd";

    private readonly string _folder = Directory.CreateTempSubdirectory("dhcp").FullName;
    private Process? _server;

    /// <summary>The log of the current or last server process.</summary>
    public string Log => Read("log");

    /// <summary>The server's lease file.</summary>
    public string Leases => Read("leases");

    /// <summary>Whether dnsmasq renews a lease that it has no record of. Otherwise it refuses.</summary>
    public bool IsAuthoritative { get; set; } = true;

    /// <summary>Whether dnsmasq pings each new address for 3 s, during which it serves no other client.</summary>
    public bool Pings { get; set; }

    public static string? GetSkipReason(string program) =>
        Machine.SkipReason
        ?? (File.Exists(program) ? null : $"{program} not found. Run 'tests/run lab --full', which installs it.");

    /// <summary>Starts dnsmasq with leases of one hour.</summary>
    public Task StartDnsmasq(params string[] options) =>
        Start(
            "sockets bound exclusively",
            [
                Dnsmasq,
                "--keep-in-foreground",
                "--conf-file=/dev/null",
                "--port=0",
                "--user=root",
                "--interface=eth0",
                "--bind-interfaces",
                .. Pings ? [] : (string[])["--no-ping"],
                .. IsAuthoritative ? (string[])["--dhcp-authoritative"] : [],
                "--dhcp-range=192.168.1.100,192.168.1.199,255.255.255.0,1h",
                $"--dhcp-leasefile={_folder}/leases",
                $"--log-facility={_folder}/log",
                $"--pid-file={_folder}/pid",
                .. options,
            ]
        );

    /// <summary>Starts dnsmasq as a relay between 192.168.1.1 and a server on another link.</summary>
    public Task StartRelay(string server) =>
        Start(
            "DHCP relay",
            [
                Dnsmasq,
                "--keep-in-foreground",
                "--conf-file=/dev/null",
                "--port=0",
                "--user=root",
                $"--dhcp-relay=192.168.1.1,{server}",
                $"--log-facility={_folder}/log",
                $"--pid-file={_folder}/pid",
            ]
        );

    /// <param name="settings">Members of the <c>Dhcp4</c> object, including <c>valid-lifetime</c>.</param>
    public async Task StartKea(string settings)
    {
        var config = $$"""
            { "Dhcp4": {
              {{settings}},
              "authoritative": true,
              "interfaces-config": { "interfaces": [ "eth0" ] },
              "lease-database": { "type": "memfile", "name": "{{_folder}}/leases", "lfc-interval": 0 },
              "subnet4": [ {
                "id": 1, "subnet": "192.168.1.0/24", "pools": [ { "pool": "192.168.1.100 - 192.168.1.199" } ],
                "option-data": [ { "name": "routers", "data": "192.168.1.1" } ]
              } ],
              "loggers": [ {
                "name": "kea-dhcp4", "severity": "INFO", "output_options": [ { "output": "{{_folder}}/log" } ]
              } ]
            } }
            """;
        await File.WriteAllTextAsync($"{_folder}/kea.json", config);
        string[] directories = ["KEA_PIDFILE_DIR", "KEA_LOCKFILE_DIR", "KEA_DHCP_DATA_DIR", "KEA_LOG_FILE_DIR"];
        await Start(
            "DHCP4_STARTED",
            ["env", .. directories.Select(d => $"{d}={_folder}"), Kea, "-c", $"{_folder}/kea.json"]
        );
    }

    /// <summary>Starts ISC dhcpd. Its pool also has the host's address, 192.168.1.250.</summary>
    public async Task StartDhcpd(string settings = "")
    {
        var config = $$"""
            authoritative;
            ping-check false;
            dhcp-cache-threshold 0;
            {{settings}}
            subnet 192.168.1.0 netmask 255.255.255.0 { range 192.168.1.100 192.168.1.199; range 192.168.1.250; }
            """;
        await File.WriteAllTextAsync($"{_folder}/dhcpd.conf", config);
        await File.AppendAllTextAsync($"{_folder}/leases", "");
        await Start(
            "Server starting service",
            ["sh", "-c", $"cd {_folder}; exec {Dhcpd} -4 -d --no-pid -cf dhcpd.conf -lf leases eth0 2> log"]
        );
    }

    public async Task Stop()
    {
        if (_server is not { } server)
            return;
        _server = null;
        server.Kill();
        await server.WaitForExitAsync();
        server.Dispose();
        foreach (var file in Directory.GetFiles(_folder, "*pid"))
            File.Delete(file);
    }

    /// <summary>Stops the server and deletes its leases, as the reboot of many routers does.</summary>
    public async Task ForgetLeases()
    {
        await Stop();
        File.Delete($"{_folder}/leases");
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task Start(string readyText, string[] command)
    {
        await Stop();
        File.Delete($"{_folder}/log");
        _server = Process.Start("nsenter", [$"--net={router.Path}", .. command]);
        await Eventually.Holds(
            () =>
                Log.Contains(readyText, StringComparison.Ordinal)
                    ? Task.CompletedTask
                    : throw new LabException($"The server did not start: {Log}"),
            seconds: 20
        );
    }

    private string Read(string name)
    {
        var path = Path.Combine(_folder, name);
        return File.Exists(path) ? File.ReadAllText(path) : "";
    }
}
