using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

/// <summary>
/// Runs the manual's procedures verbatim on four machines with separate file systems, while containers on two of them
/// ping continuously. Where the manual asks the reader to edit the configuration, the test writes the file.
/// </summary>
[Trait("run", "first")]
public sealed partial class ManualTests() : LabCluster(new(4) { Formation = Formation.None })
{
    private const string Cluster = "cluster.md";
    private const string Files = "cluster-files.md";
    private const string Recovery = "recovery.md";
    private const string Upgrade = "upgrade.md";

    /// <summary>
    /// Gives a host's mount namespace its own directories and IDs. Ends its processes when stdin closes, even if the
    /// tests were killed.
    /// </summary>
    private const string InitScript = """
        umount -l /run/netns # a lazy unmount detaches hundreds of submounts in one call
        for d in etc/ipvland run/ipvland run/netns; do mkdir -p /$d; mount -t tmpfs tmpfs /$d; done
        mkdir -p "$0" /var/lib/ipvland && mount --bind "$0" /var/lib/ipvland # a journal on a tmpfs is an error
        cd /run/ipvland && touch log
        cat /proc/sys/kernel/random/uuid > boot_id && mount --bind boot_id /proc/sys/kernel/random/boot_id
        tr -d - < /proc/sys/kernel/random/uuid > machine-id
        touch /etc/machine-id && mount --bind machine-id /etc/machine-id
        echo up
        cat > /dev/null
        here=$(readlink /proc/self/ns/mnt | tr -cd 0-9)
        all=$(find /proc -maxdepth 3 -path '/proc/[0-9]*/ns/mnt' -lname "*$here*" 2> /dev/null | cut -d/ -f3)
        kill -9 $(echo "$all" | grep -vx $$) 2> /dev/null
        """;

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
    private readonly Dictionary<LabHost, Process> _inits = [];

    private string ToolFolder => Path.Combine(_folder, "tools");

    public override async Task InitializeAsync()
    {
        Directory.CreateDirectory(ToolFolder);
        foreach (var (name, text) in Tools)
        {
            await File.WriteAllTextAsync(Path.Combine(ToolFolder, name), text);
            File.SetUnixFileMode(Path.Combine(ToolFolder, name), (UnixFileMode)0b111_101_101);
        }

        await Assemble();
        foreach (var host in Hosts)
        {
            string[] command = [$"--net={host.Namespace.Path}", "unshare", "--mount", "sh", "-c", InitScript];
            var start = new ProcessStartInfo("nsenter", [.. command, host.Daemon.Data])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            };
            var init = _inits[host] = Process.Start(start)!;
            Assert.Equal("up", await init.StandardOutput.ReadLineAsync());
            await File.WriteAllTextAsync(Path.Combine(ToolFolder, host.Name), $"{init.Id}");
            File.CreateSymbolicLink(host.Daemon.Socket, $"/proc/{init.Id}/root/run/ipvland/api.sock");
        }
    }

    public override async Task DisposeAsync()
    {
        foreach (var (host, init) in _inits)
        {
            if (Machine.ResultsDirectory is { } results)
                await RunScript(host, $"cp /run/ipvland/log '{results}/manual-{host.Name}.log'");
            init.StandardInput.Close();
            await init.WaitForExitAsync();
            init.Dispose();
        }

        await base.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [ManualFact]
    [Trait("run", "full")]
    public async Task Manual_procedures_work_verbatim_without_packet_loss()
    {
        var all = Hosts[..3];
        var (h1, h2, h3, h4) = (H1, H2, H3, Hosts[3]);

        // Set up a multi-host cluster.
        var several = ReadCodeBlocks(Files, "Create a cluster");
        await RunBlock(several[0], all);
        foreach (var host in all)
            await Configure(host, h1);
        await RunBlock(several[1], all);
        await WaitUntilSettled(all);
        await RunScript(h1, "ipvlanctl network create --subnet=10.77.0.0/16 -o parent=eth0 -o ipvlan_mode=l3 net");
        await RunScript(h2, "ip netns add web");
        await RunWithRetry(h2, "ipvlanctl endpoint join net --netns web --name web --ip 10.77.0.10");
        await RunScript(h3, "ip netns add api");
        await RunWithRetry(h3, "ipvlanctl endpoint join net --netns api --name api");
        await RunWithRetry(h3, "ip netns exec api ping -c 1 -W 1 10.77.0.10");
        await RunScript(
            h3,
            "setsid ip netns exec api ping -i 0.2 10.77.0.10 > /run/ipvland/pings 2>&1 & echo $! > /run/ipvland/ping"
        );

        await Configure(h4, h1);
        await RunBlock(ReadCodeBlocks(Files, "Add a host")[0], all);
        await WaitUntilSettled();
        await RunBlock(ReadCodeBlocks(Files, "Renew a certificate")[0], all);
        await WaitUntilSettled();
        await RunBlock(ReadCodeBlocks(Upgrade, "Upgrade a host")[0], all);

        // The cluster is younger than the example's ten minutes.
        var undo = ReadCodeBlocks(Recovery, "Undo a change")[0];
        await RunScript(
            h1,
            "before=$(date -u +%FT%T.%3NZ); ipvlanctl network update -o dns=on net\n"
                + undo.Replace("10m", "$before", StringComparison.Ordinal)
        );
        _executedBlocks.Add(undo);
        Assert.DoesNotContain(
            "\"dns\"",
            (await RunScript(h1, "ipvlanctl network inspect net")).Out,
            StringComparison.Ordinal
        );

        // Restore a backup, then replace a machine.
        await RunBlock(ReadCodeBlocks(Recovery, "Backup and restore")[0], all);
        await RunBlock(ReadCodeBlocks(Recovery, "Backup and restore")[1], all);
        await RunScript(h4, "systemctl stop ipvland; rm -r /var/lib/ipvland/*");
        await RunWithRetry(h1, "ipvlanctl cluster status | grep '^h4 ' | grep -qvw yes");
        await RunBlock(ReadCodeBlocks(Recovery, "Replace a machine")[0], all);
        await RunBlock(ReadCodeBlocks(Files, "Add a host")[0], all);
        await WaitUntilSettled();
        await RunWithRetry(h4, "ipvlanctl cluster leave");
        await RunScript(h4, "systemctl stop ipvland");

        // Restarting a peer must not cause its routes to be rejected.
        await AssertNotLogged("route rejected");

        // Migrate the registry to PostgreSQL and back.
        var moves = ReadCodeBlocks(Cluster, "Change the registry database");
        await RunBlock(moves[0], all);
        var database = await StartDatabase();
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
        await WaitUntilSettled(all);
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
    private async Task RunBlock(string block, IReadOnlyList<LabHost> all)
    {
        _executedBlocks.Add(block);
        if (Machine.ResultsDirectory is { } results)
            await File.AppendAllTextAsync(Path.Combine(results, "manual.txt"), $"{DateTime.UtcNow:T}\n{block}\n\n");
        foreach (var part in HostMarker().Split("\n" + block).Where(p => p.Trim().Length > 0))
        {
            var (marker, commands) = part.StartsWith("# on ", StringComparison.Ordinal)
                ? (part.Split('\n')[0], part[part.IndexOf('\n', StringComparison.Ordinal)..])
                : ("", part);
            var named = Hosts.Where(m => marker.StartsWith($"# on {m.Name}", StringComparison.Ordinal)).ToList();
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

    private async Task<ShellResult> RunScript(LabHost machine, string commands, bool mayFail = false)
    {
        var result = await Shell.Run(
            "nsenter",
            ["-t", $"{_inits[machine].Id}", "--mount", "--net", "bash", "-eu", "-o", "pipefail"],
            $"export PATH={ToolFolder}:{Machine.BinDirectory}:$PATH; cd {_folder}\n{commands}\n",
            seconds: 60
        );
        if (result.ExitCode == 0 || mayFail)
            return result;
        var log = string.Join('\n', File.ReadLines(GetLog(machine)).TakeLast(40));
        throw new LabException($"on {machine.Name}:\n{commands}\n{result}\n{log}");
    }

    private Task RunWithRetry(LabHost machine, string commands) =>
        Eventually.Holds(() => RunScript(machine, commands), seconds: 90);

    private async Task AssertNotLogged(string text)
    {
        foreach (var machine in Hosts)
        {
            var log = await File.ReadAllTextAsync(GetLog(machine));
            Assert.Contains("ready in ", log, StringComparison.Ordinal);
            Assert.DoesNotContain(text, log, StringComparison.Ordinal);
        }
    }

    private string GetLog(LabHost machine) => $"/proc/{_inits[machine].Id}/root/run/ipvland/log";

    private Task CreateNetwork(LabHost host, string network) =>
        RunWithRetry(
            host,
            $"ipvlanctl network create --subnet=10.{80 + _executedBlocks.Count}.0.0/16 -o parent=eth0 -o "
                + "ipvlan_mode=l3 "
                + network
        );

    /// <param name="registry">The registry host, which is listed as the first seed.</param>
    private Task Configure(LabHost machine, LabHost registry, string extraSettings = "")
    {
        var seeds = string.Join(", ", Hosts.Take(3).OrderBy(m => m != registry).Select(m => $"\"{m.Address}:4053\""));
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
