using System.Collections.Immutable;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Lab.Robustness.Checking;
using IpvlanActors.Tests.Lab.Rounds;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Robustness;

/// <summary>
/// Runs rounds of faults against an enrolled cluster of three voters and a spare machine, while clients on all members
/// record their requests. After each round it repairs the cluster and checks the whole history.
/// </summary>
internal sealed partial class RobustnessLab : IAsyncDisposable
{
    private const int Voters = 3;

    /// <summary>The limit for anything that must succeed eventually. It allows for an overloaded machine.</summary>
    private const int RecoverySeconds = 120;

    private readonly Rack _rack;
    private readonly ImmutableArray<FaultyHost> _hosts;
    private readonly Dictionary<FaultyHost, RegistryClient> _clients;
    private readonly RegistryStreams _streams = new();
    private readonly List<string> _violations = [];

    /// <summary>The hosts that are enrolled and have their disk.</summary>
    private readonly List<FaultyHost> _members = [];

    /// <summary>The names of the destroyed hosts that the cluster has not been told to forget yet.</summary>
    private readonly List<string> _lost = [];
    private string _joinToken = "";
    private int _initialRecoveries;

    private RobustnessLab(Rack rack, int seed)
    {
        _rack = rack;
        _hosts = [.. Enumerable.Range(0, Voters + 1).Select(number => new FaultyHost(rack, number))];
        _clients = _hosts.ToDictionary(h => h, h => new RegistryClient(h, History, seed ^ h.Machine.Number));
    }

    public History History { get; } = new();

    private int Recoveries => _streams.Events.OfType<RegistryDoubted>().Count();

    /// <param name="removedGuard">The guard that a daemon from tests/faults/unguarded omits, or null.</param>
    public static async Task<RobustnessLab> CreateAsync(int seed, string? removedGuard = null)
    {
        var lab = new RobustnessLab(await Rack.Create(), seed);
        try
        {
            foreach (var host in lab._hosts)
                host.Machine.Daemon.InjectedBugs = $"{(Machine.SkipReason is null ? "" : "macvlan")},{removedGuard}";
            await lab.Initialize();
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs a round and returns the violations. The lab cannot be used after a violation.</summary>
    public async Task<List<string>> Run(string round)
    {
        try
        {
            var roles = await AssignRoles();
            _members.ForEach(m => _clients[m].Start());
            await RequireService();
            foreach (var step in FaultStep.ParseRound(round))
                await Apply(step, [.. step.Roles.Select(role => roles[(int)role])]);
            await Repair();
        }
        catch (LabException failure)
        {
            var failures = _members.Select(m => $"\n        last failure on {m.Name}: {_clients[m].LastFailure}");
            _violations.Add($"stuck: {failure.Message.Split("\n--- last lines")[0]}{string.Concat(failures)}");
        }

        await StopClients();
        _violations.AddRange(
            _hosts.Where(h => h.ShouldRun && !h.Machine.Daemon.Running).Select(h => $"crash: {h.Name} has exited")
        );
        if (Recoveries > _initialRecoveries)
            _violations.Add($"forced recovery: {_streams.Events.OfType<RegistryDoubted>().Last()}");
        return
        [
            .. Linearizability.FindViolations(History.Expand().Concat(_streams.GetReleases())),
            .. _violations,
            .. _streams.FindDoubleGrants(),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await StopClients();
        foreach (var host in _hosts)
            await host.DisposeAsync();
        await _rack.DisposeAsync();
    }

    private Task StopClients() => Task.WhenAll(_clients.Values.Select(c => c.Stop()));

    private async Task Initialize()
    {
        await StartAll(_hosts[..Voters]);
        var first = _hosts[0];
        var created = await Require(first, "v1/cluster/init", new InitClusterRequest(first.Machine.Address));
        _joinToken = RegistryClient.Parse<TokenCreatedReply>(created)!.Token;
        _members.Add(first);
        await Require(first, "v1/networks", RegistryClient.DefineNetwork(RegistryClient.ClaimNetwork, "10.9.0.0/16"));
        await JoinMissing();
        await Synchronize();
        _initialRecoveries = Recoveries;
    }

    /// <summary>Returns the hosts in the order of <see cref="Role"/>.</summary>
    private async Task<List<FaultyHost>> AssignRoles()
    {
        string? leader = null;
        await Retry("find the leader", async () =>
        {
            leader = (await _members[0].Machine.Ctl.Cluster()).Members.FirstOrDefault(m => m.Registry)?.Host;
            return leader is not null;
        });
        return [.. _members.OrderBy(m => m.Name != leader), .. _hosts.Except(_members)];
    }

    /// <summary>Ends all faults, and restores three voters with no commands other than 'forget' and 'join'.</summary>
    private async Task Repair()
    {
        await Heal();
        await StartAll(_members);
        await RequireService();
        foreach (var host in _hosts.Except(_members))
            await host.Erase();
        foreach (var name in _lost)
            await Require(_members[0], $"v1/cluster/forget/{name}", acceptedError: RefusalCodes.HostUnknown);
        _lost.Clear();
        await JoinMissing();
        await StopClients();
        foreach (var member in _members)
            await Retry($"read through {member.Name}", _clients[member].ReadAll);
        await Synchronize();
        _violations.AddRange(_streams.FindLostClaims(History.Operations));
    }

    private async Task JoinMissing()
    {
        foreach (var host in _hosts.Except(_members).Take(Voters - _members.Count).ToList())
            await Join(host);
    }

    private async Task Join(FaultyHost host)
    {
        await host.Start();
        var request = new JoinClusterRequest(_members[0].Machine.Address, _joinToken, host.Machine.Address);
        await Require(host, "v1/cluster/join", request);
        _members.Add(host);
    }

    /// <summary>
    /// Waits until every member stores new writes, and compares their streams. The first write may arrive in the copy
    /// that precedes a seat. The second proves the seat, and that each voter has witnessed the others' disks.
    /// </summary>
    private async Task Synchronize()
    {
        await Replicate(_members);
        foreach (var (member, copy) in _members.Zip(await Replicate(_members)))
            _violations.AddRange(_streams.Add(member.Name, copy));
    }

    /// <summary>Makes a write, and returns each host's streams once they include it.</summary>
    private async Task<List<StoredEvent>[]> Replicate(List<FaultyHost> hosts)
    {
        var (holder, copies) = (History.CreateTag(), new List<StoredEvent>[hosts.Count]);
        await Retry($"write through {hosts[0].Name}", () => _clients[hosts[0]].ChangeAccess(holder, isRevoked: true));
        foreach (var (index, host) in hosts.Index())
        {
            await Retry($"replicate to {host.Name}", async () =>
                (copies[index] = await host.ReadRegistry()).Exists(e => (e.Event as AccessRevoked)?.Holder == holder)
            );
        }

        return copies;
    }

    private async Task RequireService()
    {
        if (!await WaitForService(RecoverySeconds))
            throw new LabException($"The registry served no client for {RecoverySeconds} s.");
    }

    /// <summary>Waits until the registry has acknowledged several new writes, and then a read.</summary>
    private Task<bool> WaitForService(int seconds)
    {
        var start = History.Now;
        return Poll(seconds, () =>
        {
            var written = History
                .Operations.Where(o => o is { Kind: OperationKind.Swap, End: not null } && o.Start > start)
                .ElementAtOrDefault(3);
            return Task.FromResult(History.Listings.Any(l => l.Start > written?.End));
        });
    }

    /// <summary>Repeats a POST request until it succeeds.</summary>
    private async Task<NodeCallResult> Require(
        FaultyHost host,
        string path,
        object? body = null,
        string acceptedError = ""
    )
    {
        NodeCallResult result = null!;
        var reasons = new List<string>();
        var isDone = await Poll(RecoverySeconds, async () =>
        {
            result = await host.Machine.Send(HttpMethod.Post, path, body, seconds: 65);
            var errors = (result as NodeCallError)?.Reasons ?? [];
            reasons.AddRange(errors.Select(e => e.Text).DefaultIfEmpty($"{result}"));
            return result is NodeCallSuccess || errors.Any(e => e.Code == acceptedError);
        });
        return isDone
            ? result
            : throw new LabException($"{path} on {host.Name}: {string.Join(" | ", reasons.Distinct())}");
    }

    private async Task Retry(string goal, Func<Task<bool>> attempt)
    {
        if (!await Poll(RecoverySeconds, attempt))
            throw new LabException($"Failed to {goal} within {RecoverySeconds} s.");
    }

    /// <summary>Slows down as time passes, because an attempt can be expensive.</summary>
    private async Task<bool> Poll(int seconds, Func<Task<bool>> condition)
    {
        var start = History.Now;
        while (!await condition())
        {
            var elapsed = History.Now - start;
            if (elapsed.TotalSeconds > seconds)
                return false;
            await Task.Delay(TimeSpan.FromMilliseconds(100) + (elapsed / 20));
        }

        return true;
    }
}
