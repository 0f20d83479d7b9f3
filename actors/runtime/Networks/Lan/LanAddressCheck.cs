using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Keeps an L2 network from allocating an address that a device on the LAN uses (RFC 5227). An allocation proceeds if
/// its addresses have a recent probe result, and otherwise waits for a probe. Each allocation also has the next
/// addresses probed in the background, so that later ones do not wait.
/// </summary>
internal sealed class LanAddressCheck(HostNetworkActor network, NodeContext node, LanProbeQueue probes)
{
    /// <summary>Stops one join from claiming a whole subnet behind a proxy that was not recognized.</summary>
    private const int MaxSkippedPerJoin = 1024;

    /// <summary>The largest gap between two requested addresses that still suggests an external allocator.</summary>
    private const ulong MaxSequentialGap = 8;

    private const int MinSequenceLength = 4;

    // Each conflict check probes a few addresses in turn, which limits broadcasts per host and per cluster.
    private const int MaxPerHost = 64;
    private const int MinPerHost = 4;
    private const int MaxPerCluster = 1024;

    /// <summary>Longer than the interval between refreshes, and than the default address cooldown.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(45);

    /// <summary>A user who requests an address expects an error if a device has it now.</summary>
    private static readonly TimeSpan MaxAgeIfRequested = TimeSpan.FromSeconds(1);

    /// <summary>How long an occupied address is skipped without another probe. Its device may sleep.</summary>
    private static readonly TimeSpan OccupiedLifetime = TimeSpan.FromMinutes(10);

    /// <summary>How long after a subnet's last allocation its next addresses are still probed.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The age at which a background probe replaces a result.</summary>
    private static readonly TimeSpan RefreshAge = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Prefix, Demand> _demand = [];
    private TimeSpan? _refreshedAt;
    private Ip? _lastProbed;
    private bool _isCheckingConflicts;
    private bool _hasProbedFirst;

    private ImmutableArray<ProbeReply> Conflicts =>
        node.ReadModels.LanConflicts.Current.GetValueOrDefault(network.Id, []);

    private ProbeCache Cache => probes.Cache;

    private string OptOut => $"'ipvlanctl network update -o address_probe=off {network.PendingState.Spec!.Name}'";

    public Attempt Begin() => new(probes.Now);

    /// <summary>
    /// Excludes occupied addresses from automatic selection. Requested addresses are left to <see cref="Check"/>, which
    /// never refuses one because of an earlier probe.
    /// </summary>
    public AllocateAddresses ExcludeOccupied(AllocateAddresses c) =>
        !probes.IsEnabled || Cache.Occupied.IsEmpty
            ? c
            : c with
            {
                Held = Cache
                    .Occupied.RemoveRange(c.RequestedAddresses.Where(r => r.IsSingle).Select(r => r.First))
                    .SetItems(c.Held),
            };

    /// <summary>Checks the addresses that the command would allocate.</summary>
    /// <returns>
    /// Null if the command can be executed now. Otherwise a task that completes with a refusal, or with null once the
    /// addresses should be selected again.
    /// </returns>
    public ActorTask<Refusal?>? Check(AllocateAddresses c, Attempt attempt)
    {
        if (!probes.IsEnabled)
            return null;
        var state = network.PendingState;
        var decision = HostNetworkDecider.Decide(c, state);
        if (decision is not Decision<HostNetworkEvent>.Accepted accepted)
            return CheckExhausted(((Decision<HostNetworkEvent>.Refused)decision).Reason, attempt);

        List<Ip>? unverified = null;
        var chosen = accepted
            .Events.OfType<AddressAllocated>()
            .Where(e => e.Lease is null)
            .Select(e => e.Address)
            .ToList();
        chosen.RemoveAll(a => state.FindReservation(a) is not null); // These were checked when they were reserved.
        foreach (var address in chosen)
        {
            var isRequested = c.RequestedAddresses.Contains(Prefix.Single(address));
            if (Cache.Occupied.TryGetValue(address, out var device) && Cache.WasProbedSince(address, attempt.StartedAt))
                return Completed(InUse(address, device));
            var demand = GetDemand(state.Spec!.FindSubnet(address)!);
            var isSequential = isRequested && demand.IsNextInSequence(address);
            var maxAge = isRequested && !isSequential ? MaxAgeIfRequested : MaxAge;
            var isVerified =
                IsKnownFree(address, attempt.StartedAt - maxAge) || probes.HasFailedSince(attempt.StartedAt);
            if (!isVerified)
                (unverified ??= []).Add(address);
            if (!isRequested || isSequential)
                CountDemand(demand, isRequested ? address : null, isVerified);
        }

        if (unverified is not null)
            return WaitForProbe(unverified, attempt);
        foreach (var address in chosen.Where(a => c.RequestedAddresses.Contains(Prefix.Single(a))))
            GetDemand(state.Spec!.FindSubnet(address)!).RecordRequest(address);
        probes.Start();
        return null;
    }

    /// <summary>
    /// Probes ahead as if each subnet had just been used. Does so only once, because a runtime that keeps checking an
    /// idle network must not cause broadcasts forever.
    /// </summary>
    public void ProbeFirst()
    {
        if (_hasProbedFirst || !probes.IsEnabled)
            return;
        _hasProbedFirst = true;
        foreach (var demand in network.PendingState.Spec!.Subnets.Select(GetDemand))
        {
            demand.LastUsedAt = probes.Now;
            probes.EnqueueLater(demand.Subnet.Prefix, () => GetStale(demand));
        }

        probes.Start();
    }

    /// <summary>
    /// Expires old results, renews those for the next addresses of recently used subnets, and checks for conflicts.
    /// </summary>
    public void Refresh()
    {
        var now = probes.Now;
        if (now - _refreshedAt < RefreshAge && Conflicts.IsEmpty)
            return; // Releasing an address also schedules the network's periodic check.
        _refreshedAt = now;
        _ = CheckConflicts();
        Cache.Expire(now - MaxAge, now - OccupiedLifetime);
        foreach (var (prefix, demand) in _demand)
        {
            demand.Count = 0;
            if (!probes.IsEnabled || now - demand.LastUsedAt > IdleTimeout)
                _demand.Remove(prefix);
            else if (network.PendingState.Spec!.Subnets.Any(s => s.Prefix == prefix))
                _ = probes.ProbeInBackground([.. GetStale(demand)], scansLocalLinks: true);
        }
    }

    /// <summary>
    /// Finds devices that start to use the address of one of this host's endpoints. The host's own containers do not
    /// receive its probes, so their addresses get no reply. A conflict is reported, and the endpoint is left alone.
    /// </summary>
    private async ActorTask CheckConflicts()
    {
        if (_isCheckingConflicts)
            return;
        _isCheckingConflicts = true;
        var replies = await probes.ProbeInBackground(probes.IsEnabled ? SelectAllocated() : [], scansLocalLinks: false);
        _isCheckingConflicts = false;
        replies = replies?.RemoveRange(replies.Values.Where(IsFromSecondPort).Select(r => r.Address));
        if (replies is null || (replies.IsEmpty && Conflicts.IsEmpty))
            return;

        foreach (var conflict in replies.Values.Except(Conflicts))
        {
            network.Log.Warning(
                "address {Address} of network {Network} is also used by {Device}",
                conflict.Address,
                network.State.Spec?.Name,
                conflict.Device
            );
        }

        node.Writers.LanConflicts.Update(all =>
            replies.IsEmpty
                ? all.Remove(network.Id)
                : all.SetItem(network.Id, [.. replies.Values.OrderBy(r => r.Address)])
        );
    }

    /// <summary>Linux answers for the address of <c>host_access</c> on every port that it has on the LAN.</summary>
    private bool IsFromSecondPort(ProbeReply reply) =>
        network.PendingState.FindHolder(reply.Address) is { } holder
        && holder == network.PendingState.FindHolderByName(AddressHolder.HostName)
        && node.ReadModels.Kernel.Current.Observed.Links.Any(link => link.Mac == reply.Mac);

    /// <summary>Returns the addresses with a known conflict, and the next allocated addresses in turn.</summary>
    private ImmutableArray<Ip> SelectAllocated()
    {
        var hosts = Math.Max(1, node.ReadModels.Catalogue.Current.Hosts.Count);
        var used = network.PendingState.Blocks.SelectMany(b => b.Value.Used.Keys).ToList();
        var next = used.OrderBy(a => a <= _lastProbed)
            .ThenBy(a => a)
            .Take(Math.Clamp(MaxPerCluster / hosts, MinPerHost, MaxPerHost))
            .ToList();
        _lastProbed = next.Count > 0 ? next[^1] : null;
        return [.. Conflicts.Select(c => c.Address).Intersect(used).Union(next)];
    }

    private static ActorTask<Refusal?> Completed(Refusal? refusal)
    {
        var task = new ActorTask<Refusal?>();
        task.SetResult(refusal);
        return task;
    }

    private Demand GetDemand(SubnetSpec subnet)
    {
        if (!_demand.TryGetValue(subnet.Prefix, out var demand))
            _demand[subnet.Prefix] = demand = new(subnet) { LastUsedAt = probes.Now - IdleTimeout };
        demand.Subnet = subnet;
        return demand;
    }

    /// <summary>Counts an allocation, and extends the probed addresses when a quarter of them have been used.</summary>
    private void CountDemand(Demand demand, Ip? sequence, bool isVerified)
    {
        (demand.Sequence, demand.LastUsedAt) = (sequence, probes.Now);
        demand.Count++;
        if (--demand.UntilTopUp > 0 && isVerified)
            return;
        demand.UntilTopUp = ProbeWindow.GetSize(demand.Count) / 4;
        probes.EnqueueLater(demand.Subnet.Prefix, () => GetStale(demand));
    }

    /// <summary>Returns the subnet's next addresses that lack a recent result.</summary>
    private IEnumerable<Ip> GetStale(Demand demand)
    {
        var next = demand.Sequence is { } last
            ? ProbeWindow.GetFollowing(last, demand.Subnet)
            : ProbeWindow.GetNextFree(
                demand.Subnet,
                network.PendingState,
                network.Entry,
                node.Clock.GetUtcNow() - node.AddressCooldown
            );
        return next.Where(a => !Cache.Occupied.ContainsKey(a))
            .Take(ProbeWindow.GetSize(demand.Count))
            .Where(a => !IsKnownFree(a, probes.Now - RefreshAge));
    }

    /// <summary>
    /// Returns whether the address was free at some point since the given time. Its release counts as a probe, because
    /// <see cref="CheckConflicts"/> checks addresses while they are allocated.
    /// </summary>
    private bool IsKnownFree(Ip address, TimeSpan since) =>
        !Cache.Occupied.ContainsKey(address)
        && (
            Cache.WasProbedSince(address, since)
            || (
                network.PendingState.FindBlock(address) is { } block
                && block.Value.CoolingDown.TryGetValue(address, out var released)
                && node.Clock.GetUtcNow() - released <= probes.Now - since
            )
        );

    private async ActorTask<Refusal?> WaitForProbe(List<Ip> addresses, Attempt attempt)
    {
        var known = Cache.Occupied.Count;
        await probes.Probe(addresses);
        var found = Math.Max(0, Cache.Occupied.Count - known);
        foreach (var demand in _demand.Values)
            demand.Count += found; // Widens the next probe, so that a long run of devices is crossed quickly.
        attempt.Skipped += found;
        if (attempt.Skipped < MaxSkippedPerJoin || !probes.IsEnabled)
            return null;
        var name = network.PendingState.Spec!.Name;
        network.Log.Warning("{Count} addresses of network {Network} are in use on the LAN", Cache.Occupied.Count, name);
        return new(
            RefusalCodes.AddressesExhausted,
            $"no free address found in network {name}: devices on the LAN replied for {attempt.Skipped} addresses. Set "
                + $"an --ip-range that they do not use. If a proxy ARP router sent the replies, run {OptOut}."
        );
    }

    /// <summary>Probes the occupied addresses again before reporting that none is left.</summary>
    private ActorTask<Refusal?>? CheckExhausted(Refusal refusal, Attempt attempt)
    {
        var occupied = Cache.Occupied;
        if (refusal.Code != RefusalCodes.AddressesExhausted || occupied.IsEmpty)
            return null;
        var outdated = occupied.Keys.Where(a => !Cache.WasProbedSince(a, attempt.StartedAt)).ToList();
        if (outdated.Count > 0 && !probes.HasFailedSince(attempt.StartedAt))
            return WaitForProbe(outdated, attempt);
        var (address, device) = occupied.MinBy(o => o.Key);
        return Completed(
            refusal with
            {
                Text =
                    $"{refusal.Text} Addresses skipped because they are in use on the LAN: {occupied.Count}, such as "
                    + $"{address} by {device}. If that is a proxy ARP router, run {OptOut}.",
            }
        );
    }

    private Refusal InUse(Ip address, string device)
    {
        var holder = node.ReadModels.Directory.Current.FindByAddress(address).FirstOrDefault(e => e.Host != node.Host);
        var advice = holder is null
            ? "Use a different address, or remove it from that device. If the device is a proxy ARP router, run "
                + $"{OptOut}."
            : $"Endpoint {holder.DisplayName} on host {KnownMembers.GetName(holder.Host, node.ReadModels)} has that "
                + "address. Use a different address, or remove that endpoint.";
        return new(RefusalCodes.AddressInUse, $"Address already in use: {address} is used by {device}. {advice}");
    }

    /// <summary>The progress of one allocation across its probes.</summary>
    internal sealed class Attempt(TimeSpan startedAt)
    {
        public TimeSpan StartedAt => startedAt;

        /// <summary>The number of occupied addresses found while this allocation waited.</summary>
        public int Skipped { get; set; }
    }

    /// <summary>The recent allocations in one subnet, which determine the addresses to probe ahead.</summary>
    private sealed class Demand(SubnetSpec subnet)
    {
        private Ip? _lastRequested;
        private int _ascendingCount;

        public SubnetSpec Subnet { get; set; } = subnet;

        /// <summary>The number of addresses needed since the last refresh.</summary>
        public int Count { get; set; }

        public int UntilTopUp { get; set; }

        public TimeSpan LastUsedAt { get; set; }

        /// <summary>The latest address that an external allocator chose, or null if this host chooses.</summary>
        public Ip? Sequence { get; set; }

        /// <summary>Docker's default IPAM driver and CNI's host-local request addresses in ascending order.</summary>
        public bool IsNextInSequence(Ip address) => _ascendingCount >= MinSequenceLength && Follows(address);

        public void RecordRequest(Ip address) =>
            (_ascendingCount, _lastRequested) = (Follows(address) ? _ascendingCount + 1 : 1, address);

        private bool Follows(Ip address) =>
            _lastRequested is { } last && last < address && last.DistanceTo(address) <= MaxSequentialGap;
    }
}
