using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Test steps that give a node invalid input, which it must reject without side effects.</summary>
internal sealed partial class ClusterLab
{
    /// <summary>Command lines for ipvlanctl that must be rejected.</summary>
    private static readonly string[] InvalidCommands =
    [
        "network create --subnet=10.300.0.0/16 nonsense",
        "network create --subnet=10.0.0.0/24 --subnet=10.0.0.0/25 -o parent=eth0 -o ipvlan_mode=l3 nonsense",
        "network create --subnet=10.250.0.0/24 -o parent=lo nonsense",
        "network create --subnet=10.250.0.0/24 -o parent=eth0 -o ipvlan_mode=l9 nonsense",
        "endpoint join nowhere --netns /run/netns/nowhere",
        "endpoint rm nobody",
    ];

    private const string RegistrySetting = "ipvland.cluster.registry";

    /// <summary>Malformed cluster protocol data, as printf format strings.</summary>
    private static readonly string[] MalformedFrames =
    [
        @"GET / HTTP/1.1\r\nHost: there\r\n\r\n",
        @"\xff\xff\xff\x7f and two gigabytes are to follow",
        @"\x00\x00\x00\x00\x00\x00\x00\x00",
        @"\x00\x00\x00\x08\x0a\xff\xff\xff\xff\x0f\x01\x02",
        @"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
    ];

    private async Task<string> RunInvalidCommand(ClusterMachine site, int number)
    {
        var input = InvalidCommands[number % InvalidCommands.Length];
        return FormatOutcome(
            await RecordSideEffects(
                site,
                input,
                () => site.Host.Ctl.Run(input),
                result => result.ExitCode == Support.Ctl.Refused ? result.Err.Trim() : ""
            )
        );
    }

    /// <summary>Sends garbage to a host's cluster port and records what its daemon logs in response.</summary>
    private async Task<string> SendGarbage(ClusterMachine from, ClusterMachine target, int number)
    {
        var tcpPath = $"/dev/tcp/{GetAddress(Uplink(IndexOf(target), target.AddressSet))}/{ClusterPort}";
        var script =
            $"exec 3<>{tcpPath} && (printf '{MalformedFrames[number % MalformedFrames.Length]}'; head -c 4096 "
            + "/dev/urandom) >&3; timeout 1 cat <&3 >/dev/null; :";
        var sender = Regex.Escape(GetAddress(Uplink(IndexOf(from), from.AddressSet)));
        var before = target.Host.Daemon.Log.Length;
        var result = await RecordSideEffects(target, $"garbage from {from.Name}", Send, _ => FindReport());
        return result.Err.Length > 0 ? result.Err.Trim() : "sent";

        // Matches a warning or error about a connection from an ephemeral port of the sender.
        string FindReport() =>
            Regex.Match(target.Host.Daemon.Log[before..], $@"Z (warn|error) .*{sender}\]?:\d{{5}}.*").Value;

        async Task<ShellResult> Send()
        {
            var sendResult = await from.Host.Namespace.Run("bash", "-c", script);
            for (
                var until = DateTimeOffset.UtcNow + Machine.ScaleTimeout(5);
                FindReport().Length == 0 && DateTimeOffset.UtcNow < until;

            )
            {
                await Task.Delay(100); // Log output arrives with a short delay.
            }

            return sendResult;
        }
    }

    /// <summary>
    /// Runs an action that must have no side effects and records the result, unless it never reached the node.
    /// </summary>
    private async Task<ShellResult> RecordSideEffects(
        ClusterMachine site,
        string input,
        Func<Task<ShellResult>> act,
        Func<ShellResult, string> getReport
    )
    {
        var events = site.GetHistory().Current.Length;
        var kernel = await site.Host.Namespace.Snapshot();
        var result = await act();
        if (result.ExitCode == Support.Ctl.Unreachable || result.Err.Contains("/dev/tcp", StringComparison.Ordinal))
            return result;
        var after = await site.Host.Namespace.Snapshot();
        _recorder.InvalidInputs.Add(
            new(
                site.Name,
                input,
                (events, site.GetHistory().Current.Length),
                (string.Join('\n', kernel.ForeignState), string.Join('\n', after.ForeignState)),
                getReport(result)
            )
        );
        return result;
    }

    /// <summary>Restarts the host configured as a second registry host, in a cluster that allows only one.</summary>
    private async Task<string> Misconfigure(ClusterMachine site)
    {
        if (site == _sites[0])
            return "skipped: host runs the registry";
        await site.Host.Daemon.Stop();
        site.Host.Daemon.Config = site.Host.Daemon.Config.WithRegistry();
        site.ActiveFaults.Add(Act.Misfit);
        await site.Host.Daemon.Start();
        if (!_schedule.HasOneVoter && _schedule.Hosts > 2)
            return "not checked: voters place the registry, so the setting has no effect";
        if (_cuts > 0 || !_sites[0].Host.Daemon.Running)
            return "not checked: the registry host may be unreachable";
        var problem = await WaitForRegistryProblem(site);
        var registry = (await site.Host.Ctl.Cluster()).Registry;
        var isHere = registry.Contains(
            $"{GetAddress(Uplink(IndexOf(site), site.AddressSet))}:",
            StringComparison.Ordinal
        );
        _recorder.Mismatches.Add(new(site.Name, RegistrySetting, isHere, problem));
        return problem;
    }

    private static async Task<string> WaitForRegistryProblem(ClusterMachine site)
    {
        for (
            var until = DateTimeOffset.UtcNow + Machine.ScaleTimeout(20);
            DateTimeOffset.UtcNow < until;
            await Task.Delay(200)
        )
        {
            if (
                (await site.Host.Ctl.Status()).Problems.FirstOrDefault(p =>
                    p.Contains(RegistrySetting, StringComparison.Ordinal)
                ) is
                { } problem
            )
            {
                return problem;
            }
        }

        return "";
    }

    private async Task<string> RestoreConfig(ClusterMachine site)
    {
        if (!site.ActiveFaults.Remove(Act.Misfit))
            return "skipped: configuration is already correct";
        await site.Host.Daemon.Stop();
        site.Host.Daemon.Config = BuildConfig(site.Name, Uplink(IndexOf(site), site.AddressSet), _schedule);
        return await Start(site);
    }
}
