using System.Globalization;

namespace IpvlanActors.Domain.Tracing;

/// <summary>
/// Turns the state from both ends into the steps of a trace. The probe takes precedence over the tables: if the target
/// responded, no route is reported as broken. A step whose state is missing is unverified, never guessed.
/// </summary>
public sealed class TraceDiagnosis
{
    /// <summary>The packet loss from which a path counts as broken. A smaller loss is only mentioned.</summary>
    private const int BrokenLossPercent = 10;

    private readonly TraceEnd _source;
    private readonly TraceEnd _target;
    private readonly ProbeResult? _probe;
    private readonly Leg? _forward;
    private readonly Leg? _return;

    private TraceDiagnosis(TraceEnd source, TraceEnd target)
    {
        (_source, _target, _probe) = (source, target, source.State?.Probe);
        var hasFailed = _probe is { Sent: > 0 } && !HasResponded;
        if (source.State is { } sourceState)
            _forward = new(source, sourceState, target, isReturn: false, hasFailed && IsDelivered != true);
        if (target.State is { } targetState)
            _return = new(target, targetState, source, isReturn: true, hasFailed && IsDelivered == true && HasReplied);
    }

    /// <summary>Whether the source received an echo reply or a TCP response.</summary>
    private bool HasResponded => _probe is { RoundTrip: not null } or { Port: PortState.Open or PortState.Refused };

    /// <summary>Whether the target's kernel received the requests, or null if that is unknown.</summary>
    private bool? IsDelivered => _target.State?.Echoes is { } echoes ? CoversProbe(echoes.Requests) : null;

    private bool HasReplied => _target.State?.Echoes is { } echoes && CoversProbe(echoes.Replies);

    /// <param name="port">The TCP port that was tested, or 0 for none.</param>
    /// <param name="from">The source's network, or null if it is unknown.</param>
    /// <param name="to">The target's network, or null for a plain address.</param>
    public static TraceReport Diagnose(
        TraceEnd source,
        TraceEnd target,
        int port = 0,
        NetworkSpec? from = null,
        NetworkSpec? to = null
    )
    {
        var isolation = from is null ? null : IsolationStep.Check(source, from, target, to);
        var steps = new TraceDiagnosis(source, target).GetSteps(port, isolation);
        return new(source, target, [.. steps.Select(s => AddHost(s, target))]);
    }

    /// <summary>Returns the step that blames a check of source addresses in either direction, or null.</summary>
    public static TraceStep? FindSourceCheck(TraceEnd source, TraceEnd target)
    {
        var diagnosis = new TraceDiagnosis(source, target);
        return Array
            .Find([diagnosis._forward, diagnosis._return], leg => leg is { IsSourceRejected: true })
            ?.CheckNextHop()
            .ToStep(StepNames.NextHop);
    }

    /// <summary>Ignores a small increase, because the counters include pings from other senders.</summary>
    private bool CoversProbe(long count) => _probe is { Sent: > 0 } && count * 2 > _probe.Sent;

    private IEnumerable<TraceStep> GetSteps(int port, Verdict? isolation)
    {
        var link = _source.State is { } state
            ? EndChecks.CheckLink(_source, state, _target)
            : DescribeFailedQuery(_source);
        yield return UnlessResponded(link).ToStep(StepNames.Link);

        // After a broken step, the packets' absence from later ones is a consequence and not a finding.
        var blocker = link.IsBroken && !HasResponded ? StepNames.Link : null;
        if (isolation is not null)
        {
            // Hosts that run version 1.2 do not isolate networks.
            if (isolation.IsBroken && HasResponded)
                isolation = new(StepStatus.Ok, $"{isolation.Text}, but not all hosts enforce that yet", isolation.Fix);
            yield return isolation.ToStep(StepNames.Isolation);
            blocker ??= isolation.IsBroken ? StepNames.Isolation : null;
        }

        var hasFailed = _probe is not null && (!HasResponded || _probe.Port == PortState.NoResponse);
        if (blocker is null && hasFailed && (FindFullTable(_source) ?? FindFullTable(_target)) is { } owner)
        {
            var text = $"the conntrack table of {owner} is full, so new connections are dropped";
            yield return Verdict.Broken(text, TrackingUse.Fix).ToStep(blocker = StepNames.Conntrack);
        }

        // A rule that rejects a connection makes its port look closed.
        var isUnserved = hasFailed || _probe is { RoundTrip: not null, Port: PortState.Refused };
        if (blocker is null && isUnserved && (FindDrop(_source) ?? FindDrop(_target)) is { } drop)
            yield return drop.ToStep(blocker = StepNames.Firewall);

        (string, Func<Leg, Verdict>)[] checks =
        [
            (StepNames.ContainerRoute, leg => leg.CheckContainerRoute()),
            (StepNames.HostRoute, leg => leg.CheckHostRoute()),
            (StepNames.NextHop, leg => leg.CheckNextHop()),
        ];
        foreach (var (name, check) in checks)
        {
            var verdict =
                _forward is null ? Verdict.Unverified($"requires the state of {_source.Host}")
                : blocker is not null ? Verdict.Skipped($"depends on the step {blocker}")
                : UnlessResponded(check(_forward));
            if (verdict.IsBroken || _source.State is { UsesOtherLink: true })
                blocker ??= name;
            yield return verdict.ToStep(name);
        }

        var remote = CheckRemoteEndpoint(isReached: blocker is null);
        yield return remote.ToStep(StepNames.RemoteEndpoint);
        yield return CheckReturnPath(isReached: blocker is null && !remote.IsBroken).ToStep(StepNames.ReturnPath);
        yield return CheckProbe().ToStep(StepNames.Probe);
        if (port > 0)
            yield return CheckPort(port).ToStep(StepNames.Port);
        yield return CheckMtu().ToStep(StepNames.Mtu);
    }

    /// <summary>A host that is down looks like a broken path to it, and is the more likely cause.</summary>
    private static TraceStep AddHost(TraceStep step, TraceEnd target) =>
        target.IsHostUnreachable
        && step is { Status: StepStatus.Broken, Name: StepNames.HostRoute or StepNames.NextHop or StepNames.Probe }
            ? step with
            {
                Fix = $"{target.Host} does not respond, so first check that it is running. {step.Fix}".TrimEnd(),
            }
            : step;

    private static string? FindFullTable(TraceEnd end) =>
        end.State switch
        {
            { IsContainerTableFull: true } => $"{end.Name} on {end.Host}",
            { IsHostTableFull: true } => end.Host,
            _ => null,
        };

    private static Verdict? FindDrop(TraceEnd end) =>
        end.State is { DroppedBy: { Length: > 0 } rule } state
            ? Verdict.Broken($"{rule} drops the packets on {end.Host}", NetfilterDrop.Advise(rule, state.IsPeerOwnHost))
            : null;

    private Verdict UnlessResponded(Verdict verdict) =>
        verdict.IsBroken && HasResponded
            ? Verdict.Ok($"{_target.Name} responds, so the packets pass this step")
            : verdict;

    private static Verdict DescribeFailedQuery(TraceEnd end) =>
        Verdict.Unverified(
            $"the query to {end.Host} failed: {end.Failure.TrimEnd('.')}",
            $"Run the trace again when {end.Host} responds, or run it on {end.Host}."
        );

    private Verdict CheckRemoteEndpoint(bool isReached)
    {
        if (!_target.IsContainer)
            return Verdict.Skipped($"{_target.Address} is not a known container");
        if (_target.State is not { } state)
            return DescribeFailedQuery(_target);
        if (_probe?.RoundTrip is not null && state.Echoes is { Requests: 0 })
        {
            return Verdict.Broken(
                $"{_target.Address} replies, but {_target.Name} received no request: another machine uses its address",
                $"Remove the address from that machine, or exclude it from network {_target.Network}."
            );
        }

        var link = EndChecks.CheckLink(_target, state, _source);
        if (HasResponded || link.IsBroken)
            return UnlessResponded(link);
        return isReached && IsDelivered == false ? _forward?.FindInboundDrop() ?? link : link;
    }

    private Verdict CheckReturnPath(bool isReached)
    {
        if (HasResponded)
            return Verdict.Ok($"responses from {_target.Address} reach {_source.Name}");
        if (!_target.IsContainer)
            return isReached ? CheckReturnFromAddress() : Verdict.Skipped($"no request reached {_target.Name}");
        if (_return is null || _target.State is not { } state)
            return Verdict.Unverified($"requires the state of {_target.Host}");
        if (EndChecks.CheckLink(_target, state, _source).IsBroken)
            return Verdict.Skipped($"depends on the step {StepNames.RemoteEndpoint}");
        Verdict[] routes = [_return.CheckContainerRoute(), _return.CheckHostRoute()];
        if (routes.FirstOrDefault(r => r.IsBroken) is { } broken)
            return broken;
        if (IsDelivered != true)
        {
            return isReached
                ? Verdict.Unverified($"no request is known to have reached {_target.Name}")
                : Verdict.Skipped($"no request reached {_target.Name}");
        }

        if (!HasReplied)
        {
            var setting = _target.Address.IsV4 ? "net.ipv4.icmp_echo_ignore_all" : "net.ipv6.icmp.echo_ignore_all";
            return Verdict.Broken(
                $"{_target.Name} receives the requests, but does not reply to ping",
                $"Check '{EndChecks.Enter(state)} sysctl {setting}' on {_target.Host}, or trace with --port."
            );
        }

        var nextHop = _return.CheckNextHop();
        return nextHop.IsBroken
            ? nextHop
            : _return.FindInboundDrop()
                ?? Verdict.Unverified($"{_target.Name} replies, but the replies were not observed");
    }

    /// <summary>Evaluates the replies from a machine that cannot be inspected.</summary>
    private Verdict CheckReturnFromAddress()
    {
        if (_source.State is { Seen: { } seen } state && seen.HasFlag(Sightings.ReplyIn))
        {
            return Verdict.Broken(
                $"the replies arrive at {_source.Host}, but do not reach {_source.Name}: a firewall or rp_filter "
                    + "drops them",
                EndChecks.DescribeInboundFilters(_source, state)
            );
        }

        return _probe is { RepliesToHost: true, IcmpError: "" } && _source.State is { IsTranslated: false }
            ? Verdict.Broken(
                $"{_target.Address} replies to {_source.Host}, but no reply for {_source.Address} arrives there",
                $"Give {_target.Address} or its router {Leg.DescribeRouteTo(_source)}, for example with 'ipvlanctl "
                    + $"bgp'. If that route exists, check that no firewall on the path rejects {_source.Address}."
            )
            : Verdict.Unverified($"ipvland cannot inspect {_target.Address} or the routers on the way");
    }

    private Verdict CheckProbe()
    {
        var ping = $"ping from {_source.Address} to {_target.Address}";
        return _probe switch
        {
            null => DescribeMissingProbe(),
            { RoundTrip: { } time } => CheckLoss(
                _probe,
                string.Create(CultureInfo.InvariantCulture, $"{ping} took {time.TotalMilliseconds:0.0#} ms")
            ),
            _ when HasResponded => Verdict.Ok($"{ping} got no reply, but TCP did"),
            { Sent: 0 } => Verdict.Broken(
                $"{ping} cannot be sent: {_probe.SendError}",
                $"On {_source.Host}, check the container's routes and its own firewall "
                    + $"('{EndChecks.Enter(_source.State!)} nft list ruleset')."
            ),
            { IcmpError.Length: > 0 } => Verdict.Broken(
                $"{ping} was rejected: {_probe.IcmpError}",
                "Check the routes and the firewall of the machine that reported the error."
            ),
            _ => Verdict.Broken($"{ping} got no reply to {_probe.Sent} requests", DescribeSilence()),
        };
    }

    /// <param name="success">The description of the first reply.</param>
    private Verdict CheckLoss(ProbeResult probe, string success)
    {
        if (probe is not { SeriesSent: > 0, SeriesLost: > 0 })
            return Verdict.Ok(success);
        var percent = 100L * probe.SeriesLost / probe.SeriesSent;
        var text = $"{success}, but {probe.SeriesLost} of {probe.SeriesSent} further pings were lost ({percent} %)";
        if (percent < BrokenLossPercent)
            return Verdict.Ok(text);
        var fix =
            $"Look for errors and drops with 'ip -s link' on {_source.Host}, and on the switches and links up to "
            + $"{(_target.IsContainer ? _target.Host : _target.Name)}. Also check for bandwidth limits, and for a "
            + "firewall that limits the rate of pings.";

        // Routers and appliances often limit their replies to ping, but forward other traffic without loss.
        return _target.IsContainer ? Verdict.Broken(text, fix) : Verdict.Unverified(text, fix);
    }

    private string DescribeSilence()
    {
        if (_target.IsContainer)
        {
            return _target.IsHostUnreachable ? "Then run 'ipvlanctl doctor' on it."
                : _target.State is null
                    ? $"The steps on {_target.Host} are unverified. Check that host and run 'ipvlanctl doctor' on it."
                : $"Run 'ipvlanctl doctor' on {_source.Host} and {_target.Host}.";
        }

        var route = _source.State is { IsRoutedByHost: true, IsTranslated: false }
            ? $" and has {Leg.DescribeRouteTo(_source)}"
            : "";
        return $"Check that {_target.Address} is up{route}. If it ignores ping, trace with --port.";
    }

    private Verdict DescribeMissingProbe() =>
        _source.State is null
            ? Verdict.Unverified($"requires a probe from {_source.Host}")
            : Verdict.Skipped($"{_source.Name} cannot send to {_target.Address} through network {_source.Network}");

    private Verdict CheckPort(int port)
    {
        var name = $"TCP port {port} of {_target.Name}";
        return _probe?.Port switch
        {
            null or PortState.NotTested => DescribeMissingProbe(),
            PortState.Open => Verdict.Ok($"{name} accepts connections"),
            PortState.Refused => Verdict.Broken(
                $"{name} refuses connections",
                $"Check that the service runs and listens on {_target.Address} or on all addresses, not only on "
                    + "loopback, and that no firewall rejects the port."
            ),
            _ when !HasResponded => Verdict.Skipped($"{name} does not respond either"),
            _ => Verdict.Broken(
                $"{name} does not respond, although ping works",
                $"Allow the port in the firewalls on the path. {DescribeTargetFilters()}".TrimEnd()
            ),
        };
    }

    private string DescribeTargetFilters() =>
        _target.State is { } state ? EndChecks.DescribeInboundFilters(_target, state) : "";

    private Verdict CheckMtu()
    {
        if (_probe is null)
            return DescribeMissingProbe();
        if (_probe.RoundTrip is null)
        {
            return HasResponded
                ? Verdict.Unverified("measuring the MTU requires replies to ping")
                : Verdict.Skipped($"depends on the step {StepNames.Probe}");
        }

        var (largest, expected) = (_probe.LargestPacket, _probe.ExpectedMtu);
        if (largest < expected)
        {
            return Verdict.Broken(
                $"packets of {largest} bytes pass, but those of {expected} bytes are dropped without an ICMP error, so "
                    + "connections hang when they send much data",
                "Raise the MTU of the switches and links on the path, or allow routers' ICMP \"too big\" errors."
                    + (
                        largest < NetworkSpecReader.MinIpv6Mtu
                            ? ""
                            : $" Alternatively, run 'ipvlanctl network update -o mtu={largest} {_source.Network}'."
                    )
            );
        }

        var linkMtu = _source.State!.Link?.Mtu ?? expected;
        return Verdict.Ok(
            expected >= linkMtu ? $"packets of {expected} bytes pass"
            : expected == _target.State?.Link?.Mtu
                ? $"packets of {expected} bytes pass, which is the MTU of {_target.Name}"
            : $"packets of {expected} bytes pass, and {_source.Name} is notified that larger ones are too big"
        );
    }
}
