using System.Collections.Concurrent;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// Safety, liveness and truthfulness, during faults and after them.
internal sealed partial class ScheduleRun
{
    private int _probes;

    private async Task CheckDuringFaults()
    {
        foreach (var host in Members.Where(m => m.IsHealthy))
            RecordVoters(await host.Ctl.Cluster());
        var working = Members.FindAll(_conditions.MustWork);
        Log($"must work: {string.Join(' ', working.Select(h => h.Name))}");
        var others = _machines.Except(working).Where(m => m.ShouldRun && !m.Faults.Contains(Act.Pause));
        var results = await Task.WhenAll([CheckClaims(working), .. others.Select(RequireExplanation)]);
        FindDuplicates().ToList().ForEach(Report);
        if (!results[0])
            return;
        await Task.WhenAll(
            working.Select(host => Require("untruthful", Bound.Detection, () => CheckTolerance(host, working.Count)))
        );
        await Task.WhenAll(
            working.Select(host => Require("untruthful", Bound.Failover, () => CheckBrokenPaths(host, working)))
        );
        await Task.WhenAll(
            Members
                .Where(m => m.Responds)
                .Select(host => Require("untruthful", Bound.Review, () => FindUnfounded(host)))
        );
        if (working.Count > 0)
            await Require("liveness", Bound.Detection, () => CheckSlowLeader(working));
        await CheckTraffic(formerlyPending: []);
    }

    /// <summary>A leader whose disk is slow must hand over while the other voters are healthy and fast.</summary>
    private async Task<string?> CheckSlowLeader(List<FaultyHost> working)
    {
        var status = await working[0].Ctl.Cluster();
        var voters = Members.FindAll(m => status.Voters.Contains(m.Name));
        var leader = voters.Find(v =>
            status.Registry?.Contains($"@{v.Lab.Address}:", StringComparison.Ordinal) == true
        );
        return
            leader?.SyncDelay >= TimeSpan.FromSeconds(1)
            && voters.Count(v => working.Contains(v) && v.SyncDelay == TimeSpan.Zero) == 2
            ? $"{leader.Name} keeps the registry on its slow disk"
            : null;
    }

    /// <summary>Each host must claim a block, and get routes to those of the hosts that it can reach.</summary>
    private async Task<bool> CheckClaims(List<FaultyHost> hosts)
    {
        var claims = new ConcurrentDictionary<FaultyHost, WorkloadContainer>();
        var holds = await RequireOfAll(Bound.Outage, Claim) && await RequireOfAll(Bound.Failover, FindMissingRoute);
        Count("claims", claims.Count);
        _conditions.MayAwaitReports &= claims.IsEmpty;
        await Task.WhenAll(claims.Select(c => c.Key.Workload.Leave(c.Value)));
        return holds;

        async Task<bool> RequireOfAll(Bound bound, Func<FaultyHost, Task<string?>> check) =>
            !(await Task.WhenAll(hosts.Select(host => Require("liveness", bound, () => check(host))))).Contains(false);

        async Task<string?> Claim(FaultyHost host)
        {
            var (container, error) = await ClaimNewBlock(host);
            return container is not null && claims.TryAdd(host, container)
                ? null
                : $"{host.Name} claims no block: {error}";
        }

        async Task<string?> FindMissingRoute(FaultyHost host)
        {
            var routes = (await host.Lab.Namespace.Snapshot())
                .OurRoutes.Where(r => r.Type == "unicast")
                .ToLookup(r => r.Destination);
            return (
                from other in hosts
                where other != host && _conditions.AreConnected(host, other) && !routes.Contains(claims[other].Address)
                select $"{host.Name} has no route to {claims[other].Address} of {other.Name}"
            ).FirstOrDefault();
        }
    }

    /// <summary>Asks for an address that was never used, because a host may keep idle blocks.</summary>
    private Task<(WorkloadContainer? Container, string? Error)> ClaimNewBlock(FaultyHost host)
    {
        var (high, low) = Math.DivRem(Interlocked.Increment(ref _probes), 250);
        return host.Workload.Join(RegistryClient.ClaimNetwork, $"10.9.{100 + high}.{1 + low}", seconds: 20);
    }

    private Task RequireHealthyVoters() =>
        Members.FindAll(_conditions.MustWork) is { Count: >= 3 } working && _cluster.CanHaveVoters
            ? Require("liveness", Bound.Replacement, async () =>
                await working[0].Ctl.Cluster() is var status
                && status.Voters.Count(v => Members.Exists(m => m.Name == v && m.ShouldRun)) == 3
                    ? null
                    : $"the voters are still {string.Join(' ', status.Voters)}"
            )
            : Task.CompletedTask;

    private IEnumerable<Violation> FindDuplicates() =>
        FindDuplicates(
            from host in _machines
            from space in host
                .Workload.Containers.Select(c => c.Space.Path)
                .Concat(FindOwnContainers(host).Select(c => c.Space))
            select (host.Name, space)
        );

    /// <summary>Finds a duplicate that the background clients would remove before the next check.</summary>
    private void CheckAddressIsNew(FaultyHost host, WorkloadContainer joined)
    {
        var holders = (
            from other in _machines.ToArray()
            from container in other.Workload.Containers
            where container != joined && container.Address == joined.Address
            select (other.Name, container.Space.Path)
        ).ToList();
        if (holders.Count > 0)
            FindDuplicates([.. holders, (host.Name, joined.Space.Path)]).ToList().ForEach(Report);
    }

    /// <summary>Reads the holders again, because an address can move while the containers are read in turn.</summary>
    private IEnumerable<Violation> FindDuplicates(IEnumerable<(string Host, string Space)> containers) =>
        from container in containers
        from address in ReadAddressesIfPresent(container.Space)
        where !_recorder.ServiceAddresses.Contains(address)
        group container by address into seen
        where seen.Count() > 1
        let hosts = seen.Where(c => ReadAddressesIfPresent(c.Space).Contains(seen.Key)).Select(c => c.Host).ToList()
        where hosts.Count > 1
        select new Violation("I1", $"{seen.Key} is in containers on {string.Join(" and ", hosts)}");

    /// <summary>The background clients may remove a container at any time.</summary>
    private static List<string> ReadAddressesIfPresent(string space)
    {
        try
        {
            return ContainerWorkload.ReadAddresses(space);
        }
        catch (InvalidOperationException)
        {
            return [];
        }
    }

    /// <summary>
    /// Leaves out the facts of the lab: a kernel without ipvlan, VLANs without the default route, and service addresses
    /// without a member.
    /// </summary>
    private IEnumerable<string> GetComplaints(NodeStatus status) =>
        status
            .Conditions.Where(c =>
                c.Code is not ("kernel" or "default-route")
                && !c.Text.Contains("This kernel has no", StringComparison.Ordinal)
            )
            .Select(c => $"{c.Code}: {c.Text}")
            .Where(text => !IsTrueVacancy(text));

    /// <summary>
    /// Checks the cluster without faults. Returns whether it has recovered, so that the run can continue.
    /// </summary>
    private async Task<bool> CheckRecovery()
    {
        var members = Members;
        foreach (var host in members.Where(m => !m.Daemon.Running))
            Report(new("crash", $"the daemon of {host.Name} has exited"));

        foreach (var host in members.Where(m => m.HasRestarted || m == _newest))
            await RequestTakenMac(host);

        // Settling may take longer than an outage may last, so claims come first unless a host has lost its data.
        var isIntact = _machines.TrueForAll(m => m.Damage.Count == 0);
        var hasRecovered =
            (!isIntact || await CheckClaims(members)) && await Require("recovery", Bound.Detection, async () =>
            {
                await _cluster.AssertSettled([.. members.Select(m => m.Lab)]);
                return null;
            });
        await StopClients();
        if (!hasRecovered)
            return false;
        var adopters = members.FindAll(m => m.Damage.Overlaps([Act.Lose, Act.Restore]));
        _machines.ForEach(m => m.Damage.Clear());
        await AssignRoles();
        if ((!isIntact && !await CheckClaims(members)) || !await CheckDefinitions())
            return false;
        await Task.WhenAll(members.Select(host => Require("lost", Bound.Review, () => FindLostContainer(host))));
        FindDuplicates().ToList().ForEach(Report);
        if (members is [.., var last])
            await Require("replay", Bound.Detection, () => FindReplayDifference(last));
        foreach (var host in adopters)
            await RemoveEndpoints(host, _ => true); // An adopted container lacks its names until it restarts.

        HashSet<string> pending = isIntact ? [.. _model.Outdated] : [.. members.Select(m => m.Name)];
        _model.Outdated.Clear();
        _conditions.Disturbed.Clear();
        _machines.ForEach(m => m.HasRestarted = false);
        var confirmed = await CheckTraffic(pending);
        if (_recorder.ServiceAddresses.Count > 0)
            await Require("service", Bound.Change, CheckRedirects);
        _model.Ended.Clear();
        _model.Containers.ForEach(c => c.IsSettled = true);
        await Task.WhenAll(members.Select(host => Require(Bound.Review, () => FindFalseAlarms(host))));
        await CheckOverview();
        await CheckHistory();
        await CheckRoutes();
        await RecordCheckpoint();
        await _watch.Start(confirmed);
        if (members.TrueForAll(m => m.Daemon.Programs == Machine.BinDirectory))
            await Require("flows", Bound.Change, () => FindUnlistedTraffic(members[Rounds % members.Count]));
        return true;
    }

    /// <summary>
    /// Every host must have the acknowledged networks, options and rules. A failed command may have taken effect, so
    /// the model first adopts those changes.
    /// </summary>
    private async Task<bool> CheckDefinitions()
    {
        await Synchronize();
        var holds = await Require("lost", Bound.Change, async () =>
        {
            foreach (var host in Members)
            {
                var networks = (await Get<IReadOnlyList<CreateNetworkRequest>>(host, "v1/definitions"))
                    .DistinctBy(n => n.Name)
                    .ToDictionary(n => n.Name, n => n.Options!);
                var rules = (await Get<IReadOnlyList<RuleDetail>>(host, "v1/policy/rules"))
                    .Select(r => new Rule(r.From, r.To, r.Port))
                    .ToList();
                if (host == Members[0])
                    AdoptDoubts(networks, rules);
                var differences = _baseNetworks
                    .Keys.Concat(_model.Networks.Select(n => n.Name))
                    .Except(networks.Keys)
                    .Select(n => $"lacks the network {n}")
                    .Concat(
                        from network in _model.Networks
                        from option in network.GetChanges(HasTraffic).Select(c => c.Option)
                        let actual = NetworkPlan.Read(networks.GetValueOrDefault(network.Name, network.Options), option)
                        where actual != network[option]
                        select $"has {option}={actual} in {network.Name}, not {network[option]}"
                    )
                    .Concat(_model.Rules.Except(rules).Select(r => $"lacks the rule {r}"))
                    .Concat(rules.Except(_model.Rules).Select(r => $"still has the rule {r}"));
                if (differences.FirstOrDefault() is { } difference)
                    return $"{host.Name} {difference}";
            }

            return null;
        });
        _mayHaveLostChanges = false;
        _doubts.Clear();
        _doubtfulNetworks.Clear();
        return holds;
    }

    private void AdoptDoubts(Dictionary<string, IReadOnlyDictionary<string, string>> networks, List<Rule> rules)
    {
        _model.Networks.AddRange(_doubtfulNetworks.Except(_model.Networks).ToList());
        _model.Networks.RemoveAll(n =>
            !networks.ContainsKey(n.Name) && (_mayHaveLostChanges || _doubtfulNetworks.Contains(n))
        );
        foreach (var network in _model.Networks.Where(n => networks.ContainsKey(n.Name)))
        {
            foreach (var (option, _) in network.GetChanges(HasTraffic))
            {
                var actual = NetworkPlan.Read(networks[network.Name], option);
                if (_mayHaveLostChanges || _doubts.Contains($"{network.Name} {option}={actual}"))
                    network.Options[option] = actual;
            }
        }

        _model.Rules.RemoveAll(IsDoubtful);
        _model.Rules.AddRange(rules.Where(IsDoubtful));

        bool IsDoubtful(Rule rule) => _mayHaveLostChanges || _doubts.Contains($"{rule}");
    }

    /// <summary>Matches endpoints by namespace, because a daemon that lost its journal may give them new IDs.</summary>
    private async Task<string?> FindLostContainer(FaultyHost host)
    {
        var listed = (await host.Ctl.Endpoints())
            .Where(e => e.State is "joined" or "degraded")
            .SelectMany(e => e.Addresses.Select(a => (Path.GetFileName(e.Sandbox), a.Split('/')[0])))
            .ToHashSet();
        var acknowledged = host
            .Workload.Containers.Select(c => (Space: c.Space.Path, c.Address))
            .Concat(
                FindOwnContainers(host).SelectMany(c => c.Addresses.Select(a => (c.Space, Address: $"{a.Address}")))
            );
        return (
            from container in acknowledged
            let isInKernel = ContainerWorkload.ReadAddresses(container.Space).Contains(container.Address)
            where !isInKernel || !listed.Contains((Path.GetFileName(container.Space), container.Address))
            select $"{container.Address} of {container.Space} is not "
                + $"{(isInKernel ? "listed by" : "in the kernel of")} {host.Name}"
        ).FirstOrDefault();
    }

    /// <summary>A replay to the present must equal the listings, or report why it may not.</summary>
    private async Task<string?> FindReplayDifference(FaultyHost asked)
    {
        var past = await Get<PastListing>(asked, "v1/history/state?at=0s");
        if (past.Gaps.FirstOrDefault(gap => gap.Reason != "forgotten") is { } missing)
        {
            var isExpected = missing.Reason == "clock" && HasRun(Act.StepClock);
            return isExpected ? null : $"the replay is incomplete: {missing.Text}";
        }

        var listed = new HashSet<string>();
        foreach (var host in Members)
            listed.UnionWith((await host.Ctl.Endpoints()).Select(e => Describe(e with { Host = host.Name })));
        listed.UnionWith((await Members[0].Ctl.Networks()).Select(n => $"network {n.Name}"));
        listed.UnionWith((await Get<IReadOnlyList<RuleDetail>>(Members[0], "v1/policy/rules")).Select(r => r.Rule));
        listed.SymmetricExceptWith([
            .. past.Endpoints.Select(Describe),
            .. past.Networks.Select(n => $"network {n.Name}"),
            .. past.Rules.Select(r => r.Rule),
        ]);
        return listed.Count == 0 ? null : $"the replay and the listings differ in {string.Join("; ", listed)}";

        static string Describe(EndpointSummary e) =>
            $"endpoint {e.Id} on {e.Host} with {string.Join(',', e.Addresses)}";
    }

    private async Task<IEnumerable<Violation>> FindFalseAlarms(FaultyHost host)
    {
        var complaints = GetComplaints(await host.Ctl.Status())
            .Where(text => !IsTrueFilterGap(text) && !IsTrueStrictFilter(text))
            .Select(text => $"status of {host.Name}: {text}")
            .ToList();
        var formerHosts = _machines.Where(m => !m.IsMember).Select(m => m.Lab.Address).ToList(); // still in the files
        var findings = complaints.Count > 0 ? [] : (await host.Ctl.Doctor()).Findings;
        return complaints
            .Concat(
                from finding in findings
                where finding is { Level: not "ok", Check: not ("kernel" or "local-mtu"), Code: not "default-route" }
                where !IsTrueVacancy($"{finding.Code}: {finding.Text}") && !IsTrueMissingReturnRoute(finding.Text)
                where !IsTrueFilterGap($"{finding.Code}: {finding.Text}") && !IsTrueMissingGateway(finding.Text)
                where !IsTrueIpv6Refusal(finding.Text) && !IsTrueStrictFilter(finding.Text)
                where !finding.Text.Contains("This kernel has no", StringComparison.Ordinal)
                where
                    !(
                        finding.Check == "seeds"
                        && formerHosts.Exists(address =>
                            finding.Text.Contains($" {address}:", StringComparison.Ordinal)
                        )
                    )
                select $"doctor of {host.Name}: {finding.Check}: {finding.Text}"
            )
            .Select(text => new Violation("false alarm", text));
    }

    /// <summary>A host keeps reporting that filters were missing during a firewall reload.</summary>
    private bool IsTrueFilterGap(string text) =>
        text.StartsWith("policy-restored:", StringComparison.Ordinal) && HasRun(Act.Reload);

    /// <summary>A host with a strict reverse path filter warns about containers in several networks.</summary>
    private bool IsTrueStrictFilter(string text) =>
        text.Contains("new containers inherit net.ipv4.conf.all.rp_filter", StringComparison.Ordinal)
        && _schedule.Has(Traits.StrictPaths)
        && HasRun(Act.Connect);

    /// <summary>The lab's routers have no routes to containers.</summary>
    private bool IsTrueMissingReturnRoute(string text) =>
        _model.Networks.Any(n =>
            n.IsRouted && !n.HasNat && text.Contains($"no route back to network {n.Name},", StringComparison.Ordinal)
        );

    /// <summary>The lab's routers have no address in an L2 network's subnet.</summary>
    private bool IsTrueMissingGateway(string text) =>
        _model.Networks.Any(n =>
            !n.IsRouted && text.Contains($"of network {n.Name} does not answer on", StringComparison.Ordinal)
        );

    /// <summary>With host access to a dual-stack network, a host has a public IPv6 address.</summary>
    private bool IsTrueIpv6Refusal(string text) =>
        _model.Networks.Any(n =>
            !n.IsDualStack && text.Contains($"of network {n.Name} refuse IPv6 clients", StringComparison.Ordinal)
        );

    private bool HasRun(Act act) => _schedule.Rounds[..Rounds].Any(round => round.Any(step => step.Act == act));

    private static async Task<T> Get<T>(FaultyHost host, string path)
        where T : class =>
        RegistryClient.Parse<T>(await host.Ctl.Send(HttpMethod.Get, path))
        ?? throw new LabException($"GET {path} failed on {host.Name}.");
}
