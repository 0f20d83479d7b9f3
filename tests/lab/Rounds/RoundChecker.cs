using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// Checks the invariants after a round. Within ten seconds there must be one cluster whose registry serves every host,
/// with no acknowledged state lost. The kernels must show no address on two hosts.
/// </summary>
internal sealed class RoundChecker(
    ImmutableArray<(LabMachine Machine, ContainerWorkload Clients)> hosts,
    IReadOnlyList<string> networks,
    int round
)
{
    /// <summary>How long the cluster may take to recover: 10 s, or up to 60 s when the CPUs are overloaded.</summary>
    private readonly TimeSpan _deadline =
        10 * TimeSpan.FromSeconds(Math.Clamp(ReadLoadAverage() / Environment.ProcessorCount, 1, 6));

    private readonly Stopwatch _stopwatch = Stopwatch.StartNew();
    private readonly List<string> _faults = [];

    private IEnumerable<LabMachine> Machines => hosts.Select(h => h.Machine);

    /// <returns>The recovery time, or null if the cluster did not recover, and the faults found.</returns>
    public async Task<(TimeSpan? Whole, ImmutableArray<string> Faults)> Run()
    {
        var serves =
            await WaitUntil("hosts had not formed a single cluster", CheckMembership)
            && await WaitUntil("the registry was not serving every host", CheckRegistry);
        await Task.WhenAll(hosts.Select(h => h.Clients.WaitForIdle()));
        var recovered = await WaitUntil("acknowledged state was missing", FindMissing) && serves;
        var elapsed = _stopwatch.Elapsed;
        _faults.AddRange(await FindDuplicateAddresses());
        foreach (var machine in Machines.Where(m => !m.Daemon.Running))
            _faults.Add($"ipvland on {machine.Name} exited unexpectedly");
        return (recovered ? elapsed : null, [.. _faults]);
    }

    /// <summary>Polls until a check passes, and records its error if the deadline is exceeded.</summary>
    private async Task<bool> WaitUntil(string description, Func<Task<string?>> check)
    {
        string? late = null;
        while (true)
        {
            var reason = await check();
            if (reason is null)
            {
                if (late is not null)
                    _faults.Add($"{description} for {_stopwatch.Elapsed.TotalSeconds:0} s: {late}");
                return true;
            }

            if (_stopwatch.Elapsed > _deadline)
                late ??= reason;
            if (_stopwatch.Elapsed > 4 * _deadline) // treat the failure as permanent
            {
                _faults.Add($"{description} after {_stopwatch.Elapsed.TotalSeconds:0} s: {reason}");
                return false;
            }

            await Task.Delay(200);
        }
    }

    private async Task<string?> CheckMembership()
    {
        var all = await SplitBrainMonitor.GetStatuses(Machines);
        if (all.FirstOrDefault(a => a.Status is null).Machine is { } silent)
            return $"{silent.Name} is not responding";
        var expected = Machines.Select(m => m.Address).ToImmutableSortedSet();
        foreach (var (machine, status) in all)
        {
            if (!SplitBrainMonitor.Members(status!).SetEquals(expected))
                return $"{machine.Name} sees {string.Join(", ", status!.Members.Select(FormatMember))}";
        }

        var registries = all.Select(a => SplitBrainMonitor.ParseAddress(a.Status!.Registry)).Distinct().ToList();
        return registries is [{ Length: > 0 }]
            ? null
            : $"the registry is at {string.Join(" and ", registries.Select(r => r.Length == 0 ? "no host" : r))}";
    }

    private static string FormatMember(MemberDetail member) =>
        $"{member.Host} {SplitBrainMonitor.ParseAddress(member.Address)} "
        + $"{member.Status}{(member.Reachable ? "" : " unreachable")}";

    /// <summary>
    /// Checks that the registry serves every host, by creating a network and attaching a container on each host. That
    /// makes each host request an address block.
    /// </summary>
    private async Task<string?> CheckRegistry()
    {
        var name = $"r{round}";
        var creator = hosts[round % hosts.Length].Machine;
        if (await CreateNetwork(creator, name) is { } refused)
            return $"{creator.Name} failed to create a network: {refused}";
        var results = await Task.WhenAll(
            hosts.Select(async h => (h.Machine, Why: await EnsureJoined(h.Clients, name)))
        );
        return results.FirstOrDefault(a => a.Why is not null) is { Why: { } reason, Machine: var machine }
            ? $"endpoint join failed on {machine.Name}: {reason}"
            : await Remove(creator, name);
    }

    private async Task<string?> CreateNetwork(LabMachine machine, string name)
    {
        var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
        var request = new CreateNetworkRequest(name, [$"10.{100 + (round % 100)}.0.0/24"], Options: options);
        var response = await machine.Send(HttpMethod.Post, "v1/networks", request);
        return response is NodeCallSuccess || await HasNetwork(machine, name) ? null : FormatError(response);
    }

    private static async Task<string?> EnsureJoined(ContainerWorkload clients, string network)
    {
        if (clients.Containers.Any(t => t.Network == network))
            return null;
        return await clients.Join(network);
    }

    private async Task<string?> Remove(LabMachine machine, string network)
    {
        foreach (var (_, clients) in hosts)
        {
            foreach (var container in clients.Containers.Where(t => t.Network == network))
                await clients.Leave(container);
        }

        var response = await machine.Send(HttpMethod.Delete, $"v1/networks/{network}");
        return response is NodeCallSuccess || !await HasNetwork(machine, network)
            ? null
            : $"failed to remove network {network}: {FormatError(response)}";
    }

    private static async Task<bool> HasNetwork(LabMachine machine, string network) =>
        await machine.Send(HttpMethod.Get, $"v1/networks/{network}") is not NodeCallError;

    /// <summary>Checks both the kernel and the daemon for lost networks and endpoints.</summary>
    private async Task<string?> FindMissing()
    {
        foreach (var (machine, clients) in hosts)
        {
            try
            {
                var known = (await machine.Ctl.Networks()).Select(n => n.Name);
                if (networks.Except(known).FirstOrDefault() is { } lost)
                    return $"the network {lost} on {machine.Name}";
                var (kernel, listed) = (await machine.ReadContainerAddresses(), await machine.Ctl.Endpoints());
                var missing = clients.Containers.Select(t => FindMissing(t, kernel[t.Name], listed));
                if (missing.FirstOrDefault(m => m is not null) is { } reason)
                    return $"on {machine.Name}, {reason}";
            }
            catch (LabException silent)
            {
                return $"{machine.Name} is not responding: {silent.Message.Split('\n')[0]}";
            }
        }

        return null;
    }

    /// <summary>
    /// Describes what the kernel or daemon has lost of a container, or returns null. Matches endpoints by namespace,
    /// because a daemon that lost its journal may give them new IDs.
    /// </summary>
    private static string? FindMissing(
        WorkloadContainer container,
        IEnumerable<string> kernel,
        IEnumerable<EndpointSummary> listed
    )
    {
        if (!kernel.Contains(container.Address))
            return $"the kernel has {string.Join(" ", kernel.DefaultIfEmpty("nothing"))} for {container}";
        var here = listed.Where(e => Path.GetFileName(e.Sandbox) == container.Name);
        var endpoint = here.FirstOrDefault(e => e.Network == container.Network);
        return endpoint switch
        {
            null => $"{container} is running, but the node does not list it",
            _ when endpoint.Addresses.All(a => a.Split('/')[0] != container.Address) =>
                $"the node reports a different address for {container}: {string.Join(" ", endpoint.Addresses)}",
            { State: "joined" or "degraded" } => null, // macvlan links are reported as degraded
            _ => $"{container} is running, but the node reports it as {endpoint.State} {endpoint.Reason}",
        };
    }

    private async Task<IEnumerable<string>> FindDuplicateAddresses()
    {
        var kernels = await Task.WhenAll(
            Machines.Select(async m => (m.Name, Kernel: await m.ReadContainerAddresses()))
        );
        return from machine in kernels
            from container in machine.Kernel
            from address in container
            group $"{container.Key} on {machine.Name}" by address into places
            where places.Count() > 1
            select $"{places.Key} is assigned more than once: {string.Join(" and ", places)}";
    }

    /// <summary>Returns the one-minute load average.</summary>
    private static double ReadLoadAverage() =>
        double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], CultureInfo.InvariantCulture);

    private static string FormatError(NodeCallResult response) =>
        response switch
        {
            NodeCallError refusal => string.Join("; ", refusal.Reasons.Select(r => r.Text)),
            NodeCallUnreachable none => none.Text,
            _ => "",
        };
}
