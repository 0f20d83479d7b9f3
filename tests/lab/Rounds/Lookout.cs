using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// Polls all hosts to detect a split brain: a host is up in a cluster that lacks another host that is also up. This
/// happens briefly during every join, so only lasting splits are reported.
/// </summary>
internal sealed class Lookout(IReadOnlyList<LabMachine> machines) : IAsyncDisposable
{
    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(250);

    /// <summary>Gossip takes a second or two on a busy machine.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(4);

    private readonly CancellationTokenSource _end = new();
    private readonly List<string> _seen = [];
    private Stopwatch? _two;
    private string _how = "";
    private Task _work = Task.CompletedTask;

    public void Begin() => _work = Work();

    /// <summary>Returns the splits observed since the last call.</summary>
    public IReadOnlyList<string> Take()
    {
        lock (_seen)
        {
            EndSplit();
            var seen = _seen.ToArray();
            _seen.Clear();
            return seen;
        }
    }

    /// <summary>Returns each host's cluster status, which is null if the host does not respond.</summary>
    public static Task<(LabMachine Machine, ClusterStatus? Status)[]> Ask(IEnumerable<LabMachine> machines) =>
        Task.WhenAll(machines.Select(async m => (m, await StatusOf(m))));

    /// <summary>Returns the addresses of the members that are up and reachable.</summary>
    public static ImmutableSortedSet<string> Members(ClusterStatus status) =>
        [.. status.Members.Where(m => m is { Status: "Up", Reachable: true }).Select(m => AddressOf(m.Address))];

    public static string AddressOf(string member) => member.Split('@')[^1].Split(':')[0];

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_work);
        _end.Dispose();
    }

    private static async Task<ClusterStatus?> StatusOf(LabMachine machine)
    {
        if (machine is not { IsOn: true, Daemon.Running: true })
            return null;
        try
        {
            return await machine.Ctl.Cluster();
        }
        catch (LabException)
        {
            return null;
        }
    }

    private async Task Work()
    {
        while (!_end.IsCancellationRequested)
        {
            Judge(await Ask(machines));
            await Task.Delay(Every);
        }
    }

    private void Judge((LabMachine Machine, ClusterStatus? Status)[] all)
    {
        var up = all.Where(a => MemberOf(a.Status, a.Machine) is { Status: "Up" }).ToList();
        var strangers =
            from one in up
            from other in up
            where MemberOf(one.Status, other.Machine) is null
            let members = string.Join(" ", Members(one.Status!))
            select $"{one.Machine.Name} is up in a cluster of {members}, without {other.Machine.Name}";
        lock (_seen)
        {
            if (strangers.FirstOrDefault() is { } how)
                (_two, _how) = (_two ?? Stopwatch.StartNew(), how);
            else
                EndSplit();
        }
    }

    private static MemberDetail? MemberOf(ClusterStatus? cluster, LabMachine machine) =>
        cluster?.Members.FirstOrDefault(m => AddressOf(m.Address) == machine.Address);

    private void EndSplit()
    {
        if (_two is { } lasted && lasted.Elapsed > Moment)
        {
            var seconds = lasted.Elapsed.TotalSeconds.ToString("0", CultureInfo.InvariantCulture);
            _seen.Add($"split brain lasted {seconds} s: {_how}");
        }

        _two = null;
    }
}
