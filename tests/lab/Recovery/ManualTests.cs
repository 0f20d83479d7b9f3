using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Rounds;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Runs the manual's procedures verbatim on four machines with separate file systems, while containers on two of them
/// ping continuously. Where the manual asks the reader to edit the configuration, the test writes the file.
/// </summary>
[Trait("run", "first")]
public sealed partial class ManualTests : IAsyncLifetime
{
    private const string Cluster = "cluster.md";
    private const string Files = "cluster-files.md";
    private const string Recovery = "recovery.md";
    private const string Upgrade = "upgrade.md";

    /// <summary>Stand-ins for the systemctl and scp commands used in the manual.</summary>
    private static readonly Dictionary<string, string> Tools = new()
    {
        ["systemctl"] = """
            #!/bin/bash
            # start, stop or restart ipvland, as its unit does
            cd /run/ipvland
            if [ "$1" != start ] && [ -e pid ]; then
              kill "$(cat pid)"
              while kill -0 "$(cat pid)" 2> /dev/null; do sleep 0.1; done
              rm pid
            fi
            [ "$1" != stop ] || exit 0
            setsid ipvland >> log 2>&1 < /dev/null &
            echo $! > pid
            until ipvlanctl status > /dev/null 2>&1; do
              kill -0 "$(cat pid)" || { tail log; exit 1; }
              sleep 0.1
            done
            """,
        ["scp"] = """
            #!/bin/bash
            # FILE... root@HOST:FOLDER
            to=${!#} host=${to#root@}
            for file in "${@:1:$#-1}"; do
              nsenter -t "$(cat "${0%/*}/${host%%:*}")" --mount -- sh -c 'cat > "$1"' sh "${to#*:}${file##*/}" < "$file"
            done
            """,
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-manual-").FullName;
    private readonly List<string> _executedBlocks = [];
    private readonly List<LabMachine> _machines = [];
    private PostgresServer? _postgres;
    private Rack? _rack;

    private string ToolFolder => Path.Combine(_folder, "tools");

    public async Task InitializeAsync()
    {
        if (ManualFactAttribute.SkipReason is not null)
            return;
        Directory.CreateDirectory(ToolFolder);
        foreach (var (name, text) in Tools)
        {
            await File.WriteAllTextAsync(Path.Combine(ToolFolder, name), text);
            File.SetUnixFileMode(Path.Combine(ToolFolder, name), (UnixFileMode)0b111_101_101);
        }

        _rack = await Rack.Create();
        for (var number = 0; number < 4; number++)
        {
            var machine = new LabMachine(_rack, number, new($"h{number + 1}"));
            _machines.Add(machine);
            await machine.Boot();
            await File.WriteAllTextAsync(Path.Combine(ToolFolder, machine.Name), $"{machine.InitPid}");
            await RunScript(
                machine,
                """
                for d in etc var/lib run; do mkdir -p /$d/ipvland; mount -t tmpfs ipvland /$d/ipvland; done
                tr -d - < /proc/sys/kernel/random/uuid > /run/ipvland/machine-id
                touch /etc/machine-id
                mount --bind /run/ipvland/machine-id /etc/machine-id
                """
            );
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var machine in _machines)
        {
            if (Machine.ResultsDirectory is { } results)
                await RunScript(machine, $"cp /run/ipvland/log '{results}/manual-{machine.Name}.log' || true");
            await machine.DisposeAsync();
        }

        if (_postgres is not null)
            await _postgres.DisposeAsync();
        if (_rack is not null)
            await _rack.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [ManualFact]
    [Trait("run", "full")]
    public async Task Manual_procedures_work_verbatim_without_packet_loss()
    {
        var all = _machines[..3];
        var (h1, h2, h3, h4) = (_machines[0], _machines[1], _machines[2], _machines[3]);

        // Set up a multi-host cluster.
        var several = ReadCodeBlocks(Files, "Create a cluster");
        await RunBlock(several[0], all);
        foreach (var host in all)
            await Configure(host, h1);
        await RunBlock(several[1], all);
        await WaitForMembers(all);
        await RunScript(h1, "ipvlanctl network create --subnet=10.77.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 net");
        await h2.AddContainer("web");
        await RunWithRetry(h2, "ipvlanctl endpoint join net --netns web --name web --ip 10.77.0.10");
        await h3.AddContainer("api");
        await RunWithRetry(h3, "ipvlanctl endpoint join net --netns api --name api");
        await RunWithRetry(h3, "ip netns exec api ping -c 1 -W 1 10.77.0.10");
        await RunScript(
            h3,
            "setsid ip netns exec api ping -i 0.2 10.77.0.10 > /run/ipvland/pings 2>&1 & echo $! > /run/ipvland/ping"
        );

        await Configure(h4, h1);
        await RunBlock(ReadCodeBlocks(Files, "Add a host")[0], all);
        await WaitForMembers(_machines);
        await RunBlock(ReadCodeBlocks(Files, "Renew a certificate")[0], all);
        await WaitForMembers(_machines);
        await RunBlock(ReadCodeBlocks(Upgrade, "Upgrade a host")[0], all);

        // Restore a backup, then replace a machine.
        await RunBlock(ReadCodeBlocks(Recovery, "Backup and restore")[0], all);
        await RunBlock(ReadCodeBlocks(Recovery, "Backup and restore")[1], all);
        await RunScript(h4, "systemctl stop ipvland; rm -r /var/lib/ipvland/*");
        await WaitForMembers(all);
        await RunBlock(ReadCodeBlocks(Recovery, "Replace a machine")[0], all);
        await RunBlock(ReadCodeBlocks(Files, "Add a host")[0], all);
        await WaitForMembers(_machines);
        await RunWithRetry(h4, "ipvlanctl cluster leave");
        await RunScript(h4, "systemctl stop ipvland");

        // Restarting a peer must not cause its routes to be rejected.
        await AssertNotLogged("route rejected");

        // Migrate the registry to PostgreSQL and back.
        var moves = ReadCodeBlocks(Cluster, "Change the registry database");
        await RunBlock(moves[0], all);
        _postgres = new(_rack!.DatabaseNamespace, Rack.DatabaseAddress);
        await _postgres.Initialize();
        var database = await _postgres.Create("ipvland");
        foreach (var host in all)
            await Configure(host, h1, $$"""registry { journal = postgresql, connection-string = "{{database}}" }""");
        await RunBlock(moves[1], all);
        await CreateNetwork(h2, "in_postgres");
        await RunBlock(moves[2], all);
        foreach (var host in all)
            await Configure(host, h1);
        await RunBlock(moves[3], all);
        await CreateNetwork(h2, "in_sqlite");
        await RunScript(h2, "ipvlanctl network inspect in_postgres");

        // Recover from the loss of the registry host.
        await RunScript(h1, "systemctl stop ipvland");
        await RunBlock(ReadCodeBlocks(Recovery, "Replace a lost registry host")[0], all);
        await CreateNetwork(h3, "afterwards");
        await RunScript(h1, "systemctl start ipvland");
        await WaitForMembers(all);
        await RunBlock(ReadCodeBlocks(Cluster, "Move the registry")[0], all);
        await CreateNetwork(h1, "moved");

        await RunScript(h3, "kill -INT $(cat /run/ipvland/ping)");
        await RunWithRetry(h3, "grep -q 'packet loss' /run/ipvland/pings");
        var pings = (await RunScript(h3, "tail -n 3 /run/ipvland/pings")).Out;
        Assert.Contains(" 0% packet loss", pings, StringComparison.Ordinal);
        await AssertNotLogged("TLS handshake failed");
        await AssertNotLogged("[Thread "); // Akka's stdout logger can print this when a connection closes.
        Assert.Equal(
            new[] { Cluster, Files, Recovery, Upgrade }.SelectMany(page => ReadCodeBlocks(page)).Order(),
            _executedBlocks.Distinct().Order()
        );
    }

    /// <summary>
    /// Runs a code block from the manual, each part on the machines named in its "# on" comment. Parts marked
    /// "expected" may fail, and parts marked "later" are retried until they succeed.
    /// </summary>
    private async Task RunBlock(string block, IReadOnlyList<LabMachine> all)
    {
        _executedBlocks.Add(block);
        if (Machine.ResultsDirectory is { } results)
            await File.AppendAllTextAsync(Path.Combine(results, "manual.txt"), $"{DateTime.UtcNow:T}\n{block}\n\n");
        foreach (var part in HostMarker().Split("\n" + block).Where(p => p.Trim().Length > 0))
        {
            var (marker, commands) = part.StartsWith("# on ", StringComparison.Ordinal)
                ? (part.Split('\n')[0], part[part.IndexOf('\n', StringComparison.Ordinal)..])
                : ("", part);
            var named = _machines.Where(m => marker.StartsWith($"# on {m.Name}", StringComparison.Ordinal)).ToList();
            foreach (
                var machine in named is [var one] ? [one]
                : marker.Length > 0 ? all
                : [all[0]]
            )
            {
                if (marker.Contains("later", StringComparison.Ordinal))
                    await RunWithRetry(machine, commands);
                else
                    await RunScript(machine, commands, mayFail: marker.Contains("expected", StringComparison.Ordinal));
            }
        }
    }

    private async Task<ShellResult> RunScript(
        LabMachine machine,
        string commands,
        bool mayFail = false,
        double seconds = 60
    )
    {
        var result = await machine.RunScript(
            $"export PATH={ToolFolder}:{Machine.BinDirectory}:$PATH; cd {_folder}\n{commands}\n",
            seconds
        );
        return result.ExitCode == 0 || mayFail
            ? result
            : throw new LabException($"on {machine.Name}:\n{commands}\n{result}\n{await Log(machine)}");
    }

    private Task RunWithRetry(LabMachine machine, string commands) =>
        Eventually.Holds(() => RunScript(machine, commands), seconds: 90);

    private async Task AssertNotLogged(string text)
    {
        foreach (var machine in _machines)
        {
            var log = (await machine.Run("cat", "/run/ipvland/log")).EnsureSuccess().Out;
            Assert.Contains("ready in ", log, StringComparison.Ordinal);
            Assert.DoesNotContain(text, log, StringComparison.Ordinal);
        }
    }

    private static async Task<string> Log(LabMachine machine) =>
        (await machine.Run("tail", "-n", "40", "/run/ipvland/log")).Out;

    /// <summary>
    /// Waits until each host lists exactly these hosts as up. A host that just stopped may still be listed for a while.
    /// A retired host has no socket while it replaces its identity.
    /// </summary>
    private async Task WaitForMembers(IReadOnlyCollection<LabMachine> hosts)
    {
        var names = string.Join(' ', hosts.Select(h => h.Name).Order(StringComparer.Ordinal));
        foreach (var host in hosts)
        {
            await RunScript(
                host,
                $"""
                for try in $(seq 100); do
                  up=$(ipvlanctl cluster status | sed -n 's/ .* Up  *yes .*//p' | sort | xargs) || up=
                  [ "$up" != "{names}" ] || exit 0
                  sleep 1
                done
                ipvlanctl cluster status
                exit 1
                """,
                seconds: 100
            );
        }
    }

    private Task CreateNetwork(LabMachine host, string network) =>
        RunWithRetry(
            host,
            $"ipvlanctl network create --subnet=10.{80 + _executedBlocks.Count}.0.0/16 -o parent=eth0 -o "
                + "ipvlan_mode=l3 "
                + network
        );

    /// <param name="registry">The registry host, which is listed as the first seed.</param>
    private Task Configure(LabMachine machine, LabMachine registry, string extraSettings = "")
    {
        var seeds = string.Join(
            ", ",
            _machines.Take(3).OrderBy(m => m != registry).Select(m => $"\"{m.Address}:4053\"")
        );
        return RunScript(
            machine,
            $$"""
            cat > /etc/ipvland/ipvland.conf << 'END'
            ipvland {
              host.name = {{machine.Name}}
              docker.enabled = off
              cluster {
                bind = "{{machine.Address}}"
                seeds = [{{seeds}}]
                registry = {{(machine == registry || extraSettings.Length > 0 ? "true" : "false")}}
              }
              {{extraSettings}}
              security.tls {
                ca = /etc/ipvland/ca.pem
                certificate = /etc/ipvland/{{machine.Name}}.pem
                key = /etc/ipvland/{{machine.Name}}.key
              }
            }
            END
            """
        );
    }

    /// <param name="heading">The section to read, or null for the whole page.</param>
    private static List<string> ReadCodeBlocks(string page, string? heading = null)
    {
        var text = File.ReadAllText(Path.Combine(Machine.Repository, "host", "manual", page));
        var section = heading is null
            ? text
            : Heading().Split(text).Single(s => s.StartsWith($"{heading}\n", StringComparison.Ordinal));
        return
        [
            .. Block()
                .Matches(section)
                .Select(m => string.Join('\n', m.Groups[2].Value.Split('\n').Select(l => l.Trim()))),
        ];
    }

    [GeneratedRegex("^##+ ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex("^( *)```sh\n(.*?)\n *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex("\n(?=# on )")]
    private static partial Regex HostMarker();

    private sealed class ManualFactAttribute : FactAttribute
    {
        public ManualFactAttribute() => Skip = SkipReason;

        public static string? SkipReason =>
            Environment.GetEnvironmentVariable("UMLAB") is null
                ? "needs the lab kernel (User-Mode Linux), which discards file changes on exit"
                : Machine.SkipReason ?? PostgresServer.SkipReason;
    }
}
