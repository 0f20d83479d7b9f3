using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// Checks the invariants after a round. Within ten seconds there must be one cluster whose registry serves every host,
/// with no acknowledged state lost. The kernels must show no address on two hosts.
/// </summary>
internal sealed class Inspection(
    ImmutableArray<(LabMachine Machine, Clients Clients)> hosts,
    IReadOnlyList<string> networks,
    int round
)
{
    /// <summary>The recovery deadline, extended when the CPUs are overloaded.</summary>
    private readonly TimeSpan _allowed =
        10 * TimeSpan.FromSeconds(Math.Clamp(Load() / Environment.ProcessorCount, 1, 6));

    private readonly Stopwatch _since = Stopwatch.StartNew();
    private readonly List<string> _faults = [];

    private IEnumerable<LabMachine> Machines => hosts.Select(h => h.Machine);

    /// <returns>The recovery time, or null if the cluster did not recover, and the faults found.</returns>
    public async Task<(TimeSpan? Whole, ImmutableArray<string> Faults)> Run()
    {
        var serves =
            await Becomes("hosts had not formed a single cluster", Pieces)
            && await Becomes("the registry was not serving every host", Service);
        await Task.WhenAll(hosts.Select(h => h.Clients.Idle()));
        var whole = await Becomes("acknowledged state was missing", Missing) && serves;
        var lasted = _since.Elapsed;
        _faults.AddRange(await Twice());
        foreach (var machine in Machines.Where(m => !m.Daemon.Running))
            _faults.Add($"ipvland on {machine.Name} exited unexpectedly");
        return (whole ? lasted : null, [.. _faults]);
    }

    /// <summary>Polls until a check passes, and records its error if the deadline is exceeded.</summary>
    private async Task<bool> Becomes(string meaning, Func<Task<string?>> look)
    {
        string? late = null;
        while (true)
        {
            var why = await look();
            if (why is null)
            {
                if (late is not null)
                    _faults.Add($"{meaning} for {_since.Elapsed.TotalSeconds:0} s: {late}");
                return true;
            }

            if (_since.Elapsed > _allowed)
                late ??= why;
            if (_since.Elapsed > 4 * _allowed) // treat the failure as permanent
            {
                _faults.Add($"{meaning} after {_since.Elapsed.TotalSeconds:0} s: {why}");
                return false;
            }

            await Task.Delay(200);
        }
    }

    private async Task<string?> Pieces()
    {
        var all = await Lookout.Ask(Machines);
        if (all.FirstOrDefault(a => a.Status is null).Machine is { } silent)
            return $"{silent.Name} is not responding";
        var wanted = Machines.Select(m => m.Address).ToImmutableSortedSet();
        foreach (var (machine, status) in all)
        {
            if (!Lookout.Members(status!).SetEquals(wanted))
                return $"{machine.Name} sees {string.Join(", ", status!.Members.Select(Words))}";
        }

        var registries = all.Select(a => Lookout.AddressOf(a.Status!.Registry)).Distinct().ToList();
        return registries is [{ Length: > 0 }]
            ? null
            : $"the registry is at {string.Join(" and ", registries.Select(r => r.Length == 0 ? "no host" : r))}";
    }

    private static string Words(MemberDetail member) =>
        $"{member.Host} {Lookout.AddressOf(member.Address)} {member.Status}{(member.Reachable ? "" : " unreachable")}";

    /// <summary>Creates a network on one host and joins it on all, which claims blocks from the registry.</summary>
    private async Task<string?> Service()
    {
        var name = $"r{round}";
        var maker = hosts[round % hosts.Length].Machine;
        if (await Make(maker, name) is { } refused)
            return $"{maker.Name} failed to create a network: {refused}";
        var answers = await Task.WhenAll(hosts.Select(async h => (h.Machine, Why: await Serves(h.Clients, name))));
        return answers.FirstOrDefault(a => a.Why is not null) is { Why: { } why, Machine: var machine }
            ? $"endpoint join failed on {machine.Name}: {why}"
            : await Remove(maker, name);
    }

    private async Task<string?> Make(LabMachine machine, string name)
    {
        var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
        var request = new CreateNetworkRequest(name, [$"10.{100 + (round % 100)}.0.0/24"], Options: options);
        var answer = await machine.Ask(HttpMethod.Post, "v1/networks", request);
        return answer is NodeCallSuccess || await Knows(machine, name) ? null : Why(answer);
    }

    private static async Task<string?> Serves(Clients clients, string network)
    {
        if (clients.Tenants.Any(t => t.Network == network))
            return null;
        return await clients.Join(network);
    }

    private async Task<string?> Remove(LabMachine machine, string network)
    {
        foreach (var (_, clients) in hosts)
        {
            foreach (var tenant in clients.Tenants.Where(t => t.Network == network))
                await clients.Leave(tenant);
        }

        var answer = await machine.Ask(HttpMethod.Delete, $"v1/networks/{network}");
        return answer is NodeCallSuccess || !await Knows(machine, network)
            ? null
            : $"failed to remove network {network}: {Why(answer)}";
    }

    private static async Task<bool> Knows(LabMachine machine, string network) =>
        await machine.Ask(HttpMethod.Get, $"v1/networks/{network}") is not NodeCallError;

    /// <summary>Checks both the kernel and the daemon for lost networks and endpoints.</summary>
    private async Task<string?> Missing()
    {
        foreach (var (machine, clients) in hosts)
        {
            try
            {
                var known = (await machine.Ctl.Networks()).Select(n => n.Name);
                if (networks.Except(known).FirstOrDefault() is { } lost)
                    return $"the network {lost} on {machine.Name}";
                var (kernel, listed) = (await machine.Kernel(), await machine.Ctl.Endpoints());
                var missing = clients.Tenants.Select(t => Missing(t, kernel[t.Name], listed));
                if (missing.FirstOrDefault(m => m is not null) is { } why)
                    return $"on {machine.Name}, {why}";
            }
            catch (LabException silent)
            {
                return $"{machine.Name} is not responding: {silent.Message.Split('\n')[0]}";
            }
        }

        return null;
    }

    /// <summary>Matches by sandbox, because a daemon that lost its journal may adopt endpoints under new IDs.</summary>
    private static string? Missing(Tenant tenant, IEnumerable<string> kernel, IEnumerable<EndpointSummary> listed)
    {
        if (!kernel.Contains(tenant.Address))
            return $"the kernel has {string.Join(" ", kernel.DefaultIfEmpty("nothing"))} for {tenant}";
        var here = listed.Where(e => Path.GetFileName(e.Sandbox) == tenant.Name);
        var endpoint = here.FirstOrDefault(e => e.Network == tenant.Network);
        return endpoint switch
        {
            null => $"{tenant} is running, but the node does not list it",
            _ when endpoint.Addresses.All(a => a.Split('/')[0] != tenant.Address) =>
                $"the node reports a different address for {tenant}: {string.Join(" ", endpoint.Addresses)}",
            { State: "joined" or "degraded" } => null, // macvlan links are reported as degraded
            _ => $"{tenant} is running, but the node reports it as {endpoint.State} {endpoint.Reason}",
        };
    }

    private async Task<IEnumerable<string>> Twice()
    {
        var kernels = await Task.WhenAll(Machines.Select(async m => (m.Name, Kernel: await m.Kernel())));
        return from machine in kernels
            from container in machine.Kernel
            from address in container
            group $"{container.Key} on {machine.Name}" by address into places
            where places.Count() > 1
            select $"{places.Key} is assigned more than once: {string.Join(" and ", places)}";
    }

    /// <summary>Returns the one-minute load average.</summary>
    private static double Load() =>
        double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], CultureInfo.InvariantCulture);

    private static string Why(NodeCallResult answer) =>
        answer switch
        {
            NodeCallError refusal => string.Join("; ", refusal.Reasons.Select(r => r.Text)),
            NodeCallUnreachable none => none.Text,
            _ => "",
        };
}
