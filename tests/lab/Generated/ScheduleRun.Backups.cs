using System.Text.Json;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// Backups, compaction, and undoing changes from the journal.
internal sealed partial class ScheduleRun
{
    /// <summary>The networks and rules after each round.</summary>
    private readonly List<(DateTimeOffset At, SortedDictionary<string, string> Listing)> _checkpoints = [];

    private static async Task Backup(FaultyHost host)
    {
        var file = $"{host.Daemon.Data}.backup-{Guid.NewGuid():N}";
        await host.Daemon.RunProgram("journal", "backup", file, "--data", host.Daemon.Data);
        host.Backups.Add(file);
    }

    /// <summary>Gives a restore something older than any round.</summary>
    private Task BackUpEarly(List<FaultyHost> hosts) =>
        _schedule.Rounds.Any(round => round.Any(step => step is { Act: Act.Restore, Number: > 1 }))
            ? Task.WhenAll(hosts.Select(Backup))
            : Task.CompletedTask;

    private async Task Restore(FaultyHost host, int number)
    {
        if (host.Faults.Contains(Act.Fill))
            return;
        var (file, usesCommand) = (host.Backups[^(1 + (number / 2 % host.Backups.Count))], number % 2 == 1);
        await (usesCommand ? host.Stop() : PowerOff([host]));
        Damage(host, Act.Restore);
        host.Journal.SaveJournal();
        if (!usesCommand)
        {
            const string Script = """rm -f "$2"*; cp "$1" "$2"; sync --file-system "$2" """;
            (await Shell.Run("sh", ["-ec", Script, "sh", file, host.Daemon.Journal])).EnsureSuccess();
            return;
        }

        await host.Daemon.RunProgram("journal", "restore", file, "--data", host.Daemon.Data);
        if (host.IsOn)
            await host.Start();
    }

    private async Task Compact(FaultyHost host)
    {
        _isLinear = false; // The voters' streams no longer have a common start.
        host.Journal.SaveJournal();
        var result = await host.Ctl.Run("journal compact --keep 0h");
        if (result.ExitCode != Support.Ctl.Success && IsCalm)
            Report(new("refused", $"{host.Name} refused {Describe(result)}"));
    }

    private async Task RecordCheckpoint() => _checkpoints.Add((DateTimeOffset.UtcNow, await ReadListing()));

    /// <summary>Omits the labels, in which the runtimes record their use of a network.</summary>
    private async Task<SortedDictionary<string, string>> ReadListing()
    {
        var listing = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var network in await Get<IReadOnlyList<CreateNetworkRequest>>(Members[0], "v1/definitions"))
        {
            // An undo spells out the defaults of these options.
            var stated = network.Options!.Where(o =>
                (o.Key, o.Value) is not (("policy", "open") or ("encrypted", "off"))
            );
            var options = new SortedDictionary<string, string>(stated.ToDictionary(), StringComparer.Ordinal);
            listing[network.Name] = JsonSerializer.Serialize(network with { Labels = null, Options = options });
        }

        foreach (var rule in await Get<IReadOnlyList<RuleDetail>>(Members[0], "v1/policy/rules"))
            listing[rule.Rule] = "";
        return listing;
    }

    /// <summary>Follows the manual back to an earlier round, whose networks and rules must then be listed.</summary>
    private async Task CheckUndo()
    {
        var (host, present) = (Members[0], await ReadListing());
        var earlier = _checkpoints.FindAll(c => !c.Listing.SequenceEqual(present));
        if (earlier.Count == 0)
            return;
        var (at, expected) = earlier[_schedule.Rounds.Sum(round => round.Length) % earlier.Count];
        var export = await host.Ctl.Run($"network export --at {TimeArgument.Format(at)}");
        if (export.ExitCode != Support.Ctl.Success)
        {
            if (_isLinear && !HasRun(Act.StepClock))
                Report(new("undo", $"{host.Name} refused {Describe(export)}"));
            return;
        }

        var file = $"{host.Daemon.Data}.undo.yaml";
        await File.WriteAllTextAsync(file, export.Out);
        await Require("undo", Bound.Change, async () =>
        {
            foreach (var member in Members)
                await RemoveEndpoints(member, _ => true);
            foreach (var added in (await host.Ctl.Networks()).Where(n => !expected.ContainsKey(n.Name)))
                await host.Ctl.RunChecked($"network rm {added.Id}");
            await host.Ctl.RunChecked($"apply -f {file}");
            await host.Ctl.RunChecked($"policy apply -f {file} --prune");
            var actual = await ReadListing();
            return actual.SequenceEqual(expected)
                ? null
                : $"after undoing to {at:T}, {host.Name} has {string.Concat(actual.Except(expected))} instead of "
                    + string.Concat(expected.Except(actual));
        });
        Count("undos", 1);
    }
}
