using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>
/// Obtains and journals new leases on a network with <c>addresses=dhcp</c>. It requests one at a time, because dnsmasq
/// offers the same address to concurrent clients that share a MAC address.
/// </summary>
internal sealed class LeaseAllocator(HostNetworkActor network, NodeContext node, DhcpClient client, LeaseKeeper keeper)
{
    /// <summary>Keeps a queued join within the timeout of its command.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(40);

    /// <summary>Limits the probes, which a server that ignores this one client would never respond to.</summary>
    private static readonly TimeSpan UnansweredLifetime = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan RefusedLifetime = TimeSpan.FromMinutes(1);

    private const int MinIpv6Mtu = 1280;

    private readonly LeaseBackoff _probeBackoff = new(node.Clock);
    private Failure? _failure;
    private bool _isProbing;
    private ActorTask<bool>? _last;

    /// <summary>The earliest time from which the timeout of a queued join is measured.</summary>
    private long _timeoutStart;

    public async ActorTask<Result<EndpointId>> Allocate(Func<AllocateAddresses> createCommand)
    {
        var requestedAt = node.Clock.GetTimestamp();
        var first = createCommand();
        if (first.MustBeNew)
            await network.RemoveIfDead(first.Endpoint);
        if (!LeaseRules.NeedsLease(createCommand(), network.PendingState))
            return await network.Addresses.ClaimAndPersist(createCommand);
        if (FindPreviousAddress(first) is { } address)
            await network.RemoveIfDead(network.PendingState.FindHolder(address));

        var turn = await WaitForTurn();

        // A suspended host may not know all its containers. It could obtain the lease of one, and then release it.
        var result =
            !LeaseRules.NeedsLease(createCommand(), network.PendingState)
                ? await network.Addresses.ClaimAndPersist(createCommand)
            : network.Addresses.CheckCanAllocate() is { } suspended ? suspended
            : await AllocateWithLease(createCommand, requestedAt);
        turn.SetResult(true);
        return result;
    }

    /// <summary>Returns the lease of a container that is missing from the journal.</summary>
    public async ActorTask<Result<Lease>> FindCopy(OrphanedLink link)
    {
        if (node.ReadModels.LeaseCopies.Current.GetValueOrDefault(link.Endpoint) is not { } lease)
        {
            return new Refusal(
                RefusalCodes.LeaseFailed,
                $"no record of the DHCP lease of container link {link.Slave.Link.Name} remains, so it cannot be "
                    + "renewed. Restart the container"
            );
        }

        var address = lease.Address.Address;
        await network.RemoveIfDead(network.PendingState.FindHolder(address));
        return network.PendingState.FindHolder(address) is { } holder && holder != link.Endpoint
            ? new Refusal(
                RefusalCodes.LeaseFailed,
                $"the journal has {address} for endpoint {network.PendingState.Holders[holder].Name}. Remove that "
                    + "endpoint"
            )
            : lease;
    }

    /// <summary>Makes one attempt to replace a lost lease, and asks for the same address.</summary>
    public async ActorTask<LeaseAttempt> Regain(EndpointState endpoint, Lease lost)
    {
        var turn = await WaitForTurn();
        var (address, canChange) = (lost.Address.Address, LeaseRules.CanChangeAddress(endpoint));
        var attempt = await Acquire(new(_ => lost.Client, address, a => canChange || a == address));
        if (attempt.Lease is { } lease)
            OnGranted(lease, await network.Execute(new RegainLease(node.Now(), endpoint.Endpoint, lease)));
        _timeoutStart = node.Clock.GetTimestamp(); // The server may be ignoring only this client.
        turn.SetResult(true);
        return attempt;
    }

    /// <summary>Waits for all earlier requests. The caller must complete the result when it has finished.</summary>
    private async ActorTask<ActorTask<bool>> WaitForTurn()
    {
        var (previous, turn) = (_last, new ActorTask<bool>());
        _last = turn;
        if (previous is not null)
            await previous;
        return turn;
    }

    private async ActorTask<Result<EndpointId>> AllocateWithLease(
        Func<AllocateAddresses> createCommand,
        long requestedAt
    )
    {
        if (!network.PendingState.IsAttached)
            return AddressAllocator.NotAttached;
        var (command, waited) = (createCommand(), node.Clock.GetElapsedTime(requestedAt));
        var prefix = $"{LeaseConditions.GetFailurePrefix(network.PendingState)}{network.PendingState.Spec!.Name}: ";
        if (waited > MaxWait)
            return new Refusal(RefusalCodes.Busy, $"{prefix}too many joins are waiting for a lease. Retry shortly.");

        // Time in the queue counts against the timeout only while the server grants nothing.
        var timeout = LeaseAcquisition.Timeout - node.Clock.GetElapsedTime(Math.Max(requestedAt, _timeoutStart));
        var (previous, networks) = (FindPreviousAddress(command), node.View.Current.Networks.Values);
        var query = new Query(parent => LeaseRules.ChooseIdentity(command, parent, networks), previous, _ => true);
        var attempt = await Acquire(
            query with
            {
                Timeout = timeout,
                ConfirmationLimit = MaxWait + LeaseAcquisition.Timeout - waited,
            }
        );
        if (attempt.Lease is { } lease)
        {
            var result = await network.Addresses.ClaimAndPersist(() => createCommand() with { Lease = lease });
            OnGranted(lease, result.Refusal);
            return result;
        }

        if (
            attempt is { IsUnanswered: true, Client: { } identity }
            && previous is { } address
            && network.PendingState.FindHolder(address) is null
            && LeaseRules.CanJoinWithoutLease(command)
        )
        {
            const string Reason = "no server responded when the container started";
            var pending = Lease.CreatePending(identity, address, Reason, node.Clock.GetUtcNow());
            return await network.Addresses.ClaimAndPersist(() => createCommand() with { Lease = pending });
        }

        var error = $"{prefix}{attempt.Failure}.";
        ReportFailure(error, attempt.IsUnanswered, query);
        return new Refusal(RefusalCodes.LeaseFailed, error);
    }

    /// <param name="refusal">The result of journaling the lease.</param>
    private void OnGranted(Lease lease, Refusal? refusal)
    {
        _timeoutStart = node.Clock.GetTimestamp();
        ClearFailure();
        if (!RefusalCodes.HasStopped(refusal?.Code)) // Otherwise the journal may have the lease.
            keeper.ReleaseIfUnused(lease);
    }

    /// <summary>
    /// Reports a join that got no lease as a health condition, because a container runtime may only log the error. The
    /// condition ends when a lease is granted, when a silent server responds to a probe, or after a time limit.
    /// </summary>
    private void ReportFailure(string error, bool isUnanswered, Query query)
    {
        if (error != _failure?.Error)
            network.Log.Warning("{Error}", error);
        _failure = new(error, isUnanswered, node.Clock.GetTimestamp(), query);
        _probeBackoff.Reset();
        _probeBackoff.RecordFailure(isUnanswered);
        CheckFailure();
    }

    public void ClearFailure()
    {
        _failure = null;
        CheckFailure();
    }

    /// <summary>Starts a probe if one is due, and updates the health condition.</summary>
    public void CheckFailure()
    {
        var left = _failure is null ? TimeSpan.Zero : _failure.Lifetime - node.Clock.GetElapsedTime(_failure.At);
        if (left <= TimeSpan.Zero || !network.State.IsAttached)
            _failure = null;
        node.ReadModels.Reported.Set(
            LeaseConditions.GetFailureSource(network.Id),
            _failure is null ? [] : [LeaseConditions.Failed(_failure.Error)]
        );
        if (_failure is null || _isProbing)
            return;
        if ((_failure.IsUnanswered ? _probeBackoff.Remaining : left) is { Ticks: > 0 } wait)
            network.Timers.StartSingleTimer(nameof(CheckFailure), new LeaseKeeper.CheckDue(), wait);
        else
            _ = Probe(_failure);
    }

    /// <summary>Asks for an offer without requesting it.</summary>
    private async ActorTask Probe(Failure failure)
    {
        _isProbing = true;
        var attempt = await Acquire(failure.Query with { IsWanted = _ => false });
        _isProbing = false;
        _probeBackoff.RecordFailure(isUnanswered: true);
        if (!attempt.IsUnanswered && _failure is { IsUnanswered: true })
            _failure = null;
        CheckFailure();
    }

    private async ActorTask<LeaseAttempt> Acquire(Query query)
    {
        if (network.PendingState is not { Spec: { } spec, Parent.Name: var parent })
            return new(null, "the network is not attached on this host");
        var preferred = query.Previous is { } a && network.PendingState.FindHolder(a) is null ? a : (Ip?)null;

        // Read this with the query's networks. An identifier must not count as free before its release is awaited.
        var releases = keeper.Releases;
        var setback = keeper.FollowClock();
        var exchange = await network.WaitFor(Exchange(), e => new(RefusalCodes.LeaseFailed, e.Message));
        if (exchange.Refusal is { } failure)
            return new(null, $"{failure.Text}. Run 'ipvlanctl doctor' to check the parent") { IsUnanswered = true };

        var (acquisition, link) = exchange.Value;
        if (acquisition.Lease is { } lease)
        {
            var term = lease.Term.MoveBack(keeper.FollowClock() - setback);
            return new(lease with { Options = Restrict(lease.Options, spec, link), Term = term }, null);
        }

        var silence =
            $"no DHCP server responded within {LeaseAcquisition.Timeout.TotalSeconds} s. "
            + $"{LeaseAcquisition.SlowServerAdvice}, or check that a server on that segment is running and has free "
            + "addresses";
        return new(null, acquisition.Failure ?? silence)
        {
            IsUnanswered = acquisition.Failure is null,
            Client = acquisition.Client,
            Offered = acquisition.Unwanted,
        };

        async Task<(LeaseAcquisition, ObservedLink)> Exchange()
        {
            await releases; // A late release would end the new lease of a restarted container.
            return await client.Acquire(parent, Create, spec.ProbesAddresses);
        }

        LeaseAcquisition Create(IDhcpChannel channel, DateTimeOffset now) =>
            new(
                query.Identify($"{parent} {channel.Link.Mac}"),
                DhcpClient.NewTransaction(),
                now,
                now + query.Timeout,
                address => DescribeHolder(address, channel)
            )
            {
                Preferred = preferred,
                IsWanted = query.IsWanted,
                FindStaticUser = address => FindStaticUser(address, channel) ?? FindAdder(address, channel),
                ConfirmationLimit = now + query.ConfirmationLimit,
            };
    }

    private Ip? FindPreviousAddress(AllocateAddresses command) =>
        network.PendingState.Remembered.GetAddresses(command.Identity) is [{ IsV4: true } address, ..] ? address : null;

    /// <summary>Runs outside the actor. A <c>host_access</c> address counts as the host's.</summary>
    private string? FindStaticUser(Ip address, IDhcpChannel channel) =>
        node.View.Current is var view
        && !channel.HostAddresses.Contains(address)
        && view.Networks.GetValueOrDefault(network.Id) is { } leased
            ? LeaseOverlapRules.FindStaticUser(
                address,
                leased,
                view,
                node.ReadModels.Directory.Current,
                node.ReadModels.Catalogue.Current
            )
            : null;

    /// <summary>Describes a container that added an address without leasing it. Runs outside the actor.</summary>
    private string? FindAdder(Ip address, IDhcpChannel channel) =>
        AddedAddresses.GetHolders(node.ReadModels, network.Id).ContainsKey(address)
        && DescribeHolder(address, channel) is null
            ? "a container on this host"
            : null;

    /// <summary>Describes the user of an address, or returns null. Runs outside the actor.</summary>
    private string? DescribeHolder(Ip address, IDhcpChannel channel)
    {
        if (channel.HostAddresses.Contains(address))
            return "this host";
        if (node.ReadModels.OtherHosts.Current.TryGetValue(address, out var host))
            return $"host {host}";
        foreach (var state in node.View.Current.Networks.Values)
        {
            if (state.FindHolder(address) is { } holder)
                return $"endpoint {state.Holders[holder].Name}";
        }

        return node.ReadModels.Kernel.Current.Orphans.Addresses.GetValueOrDefault(address);
    }

    /// <summary>Drops the gateway for <c>gateway=none</c>, and an MTU that the parent or IPv6 does not allow.</summary>
    private static LeaseOptions Restrict(LeaseOptions options, NetworkSpec spec, ObservedLink parent)
    {
        var hasIpv6 = spec.GetSubnets(IpFamily.V6).Any() || LanAddressing.IsUsed(spec.Options, IpFamily.V6);
        var hasNoGateway = NetworkOptions.IsGatewayDisabled(spec.Options);
        return options with
        {
            Routes = options.Routes.RemoveAll(r => hasNoGateway && r.Destination.IsDefault),
            Mtu = options.Mtu > parent.Mtu || (hasIpv6 && options.Mtu < MinIpv6Mtu) ? null : options.Mtu,
        };
    }

    /// <param name="Identify">Returns the client's identity for the parent's name and MAC address.</param>
    /// <param name="Previous">The address that the container had before, or null.</param>
    private sealed record Query(Func<string, DhcpIdentity> Identify, Ip? Previous, Func<Ip, bool> IsWanted)
    {
        public TimeSpan Timeout { get; init; } = LeaseAcquisition.Timeout;

        public TimeSpan ConfirmationLimit { get; init; } = MaxWait;
    }

    private sealed record Failure(string Error, bool IsUnanswered, long At, Query Query)
    {
        public TimeSpan Lifetime => IsUnanswered ? UnansweredLifetime : RefusedLifetime;
    }
}

/// <summary>The result of one request for a new lease.</summary>
/// <param name="Lease">The lease, or null if none was obtained.</param>
/// <param name="Failure">The reason for having no lease, with advice, or null if there is a lease.</param>
internal sealed record LeaseAttempt(Lease? Lease, string? Failure)
{
    /// <summary>Whether no server responded, or the parent link could not be used.</summary>
    public bool IsUnanswered { get; init; }

    /// <summary>The identity that was used, or null if the parent link could not be used.</summary>
    public DhcpIdentity? Client { get; init; }

    /// <inheritdoc cref="LeaseAcquisition.Unwanted"/>
    public Ip? Offered { get; init; }
}
