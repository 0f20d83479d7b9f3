using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;

namespace IpvlanActors.Tests.Lab.Generated;

// Invalid input, which a host must report and otherwise ignore.
internal sealed partial class ScheduleRun
{
    private const int ClusterPort = 4053;
    private const string RegistrySetting = "ipvland.cluster.registry";

    private static readonly string[] InvalidCommands =
    [
        "network create --subnet=10.300.0.0/16 nonsense",
        "network create --subnet=10.0.0.0/24 --subnet=10.0.0.0/25 -o parent=eth0 -o ipvlan_mode=l3 nonsense",
        "network create --subnet=10.250.0.0/24 -o parent=lo nonsense",
        "network create --subnet=10.250.0.0/24 -o parent=eth0 -o ipvlan_mode=l9 nonsense",
        "endpoint join nowhere --netns /run/netns/nowhere",
        "endpoint rm nobody",
    ];

    /// <summary>Malformed cluster protocol data, as printf format strings.</summary>
    private static readonly string[] MalformedFrames =
    [
        @"GET / HTTP/1.1\r\nHost: there\r\n\r\n",
        @"\xff\xff\xff\x7f and two gigabytes are to follow",
        @"\x00\x00\x00\x00\x00\x00\x00\x00",
        @"\x00\x00\x00\x08\x0a\xff\xff\xff\xff\x0f\x01\x02",
        @"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
    ];

    private Task<string> RunInvalidCommand(FaultyHost host, Random random)
    {
        var input = NetworkPlan.Pick(random, InvalidCommands);
        return RecordSideEffects(host, input, async () =>
            await host.Ctl.Run(input) is { ExitCode: Support.Ctl.Refused } result ? result.Err.Trim() : ""
        );
    }

    private async Task<string> SendGarbage(FaultyHost from, FaultyHost target, Random random)
    {
        if (from == target || !_conditions.AreInSync(from.Name, target.Name))
            return Skipped;
        var script =
            $"exec 3<>/dev/tcp/{target.Lab.Address}/{ClusterPort} && "
            + $"(printf '{NetworkPlan.Pick(random, MalformedFrames)}'; "
            + "head -c 4096 /dev/urandom) >&3; timeout 1 cat <&3 >/dev/null; :";
        return await RecordSideEffects(target, $"garbage from {from.Name}", async () =>
        {
            await from.Lab.Namespace.Run("bash", "-c", script);
            await Require("I9", Bound.Change, () =>
                Task.FromResult(FindReport().Length > 0 ? null : $"{target.Name} logged no garbage")
            );
            return FindReport();
        });

        // A daemon logs only some of the failures of one sender, so an earlier report counts.
        string FindReport() =>
            Regex
                .Match(target.Daemon.Log, $@"Z (warn|error) .*(TLS|handshake).* {Regex.Escape(from.Lab.Address)}\b.*")
                .Value;
    }

    /// <summary>Repeats the input if the journal grew, because earlier steps may still have been writing.</summary>
    /// <param name="send">Returns the host's report of the input.</param>
    private async Task<string> RecordSideEffects(FaultyHost host, string input, Func<Task<string>> send)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (events, kernel) = await ReadState();
            var report = await send();
            var after = await ReadState();
            if (!IsCalm || _schedule.Has(Traits.Load))
                return report;
            if (after != (events, kernel) && attempt < 5)
                continue;
            _recorder.InvalidInputs.Add(
                new InvalidInputResult(host.Name, input, (events, after.Events), (kernel, after.Kernel), report)
            );
            return report;
        }

        async Task<(long Events, string Kernel)> ReadState() =>
            (
                (await host.Ctl.Status()).JournalEvents,
                string.Join('\n', (await host.Lab.Namespace.Snapshot()).ForeignState)
            );
    }

    private async Task Misconfigure(FaultyHost host)
    {
        if (
            !IsCalm
            || !_schedule.Has(Traits.OneVoter)
            || _roles[0] != _machines[0]
            || host == _roles[0]
            || _wasPromoted
        )
        {
            return;
        }

        await host.Stop();
        host.Daemon.Config = host.Daemon.Config.WithRegistry();
        host.Faults.Add(Act.Misfit);
        await host.Launch();
        string? problem = null;
        await Require("I10", Bound.Failover, async () =>
        {
            problem = (await host.Ctl.Status()).Problems.FirstOrDefault(p =>
                p.Contains(RegistrySetting, StringComparison.Ordinal)
            );
            return problem is null ? $"{host.Name} does not report {RegistrySetting}" : null;
        });
        var isHere = (await host.Ctl.Cluster()).Registry.Contains($"{host.Lab.Address}:", StringComparison.Ordinal);
        _recorder.Mismatches.Add(new(host.Name, RegistrySetting, isHere, problem ?? ""));
    }
}
