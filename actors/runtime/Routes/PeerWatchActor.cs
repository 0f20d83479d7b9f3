using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Routes;

/// <summary>Settings for probing next hops.</summary>
/// <param name="Interval">
/// The probe interval. With many hops, healthy ones are probed only every fourth interval.
/// </param>
/// <param name="Count">The number of consecutive lost probes before a hop can be considered dead.</param>
/// <param name="Open">
/// Opens the echo socket with a callback for each reply's number. If null, no hop is probed or considered dead.
/// </param>
public sealed record ProbeSettings(TimeSpan Interval, int Count, Func<Action<ulong>, IEcho>? Open)
{
    public static ProbeSettings Off { get; } = new(TimeSpan.FromMilliseconds(200), 3, null);
}

/// <summary>Monitors peer liveness with probes and the kernel's neighbour table, and publishes changes.</summary>
internal sealed class PeerWatchActor(NodeContext node, NetlinkWorkerPool workers, ProbeSettings settings)
    : UntypedActor,
        IWithTimers
{
    /// <summary>The probe timeout, in ticks. Later replies are ignored.</summary>
    private const int ProbeTimeoutTicks = 8;

    private const int OpenRetryTicks = 40;

    /// <summary>
    /// Timer ticks between pings to hosts behind routers. Healthy hosts are pinged too, because a lost ping indicates
    /// failure only if the host has responded to one before.
    /// </summary>
    private const int RoutedPingIntervalTicks = 150;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<ulong, (Hop Hop, long Tick)> _pendingProbes = [];
    private PeerLivenessTracker _watch = PeerLivenessTracker.Create(settings.Count);
    private IEcho? _echo;
    private ImmutableHashSet<Hop>? _hops;
    private string _problem = "";
    private long _tick;
    private bool _isQueryingNeighbours;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("tick", Tick.Instance, settings.Interval);

    protected override void PostStop() => _echo?.Dispose();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                OnTick();
                break;
            case EchoReplyReceived reply when _pendingProbes.Remove(reply.ProbeId, out var probe):
                UpdateState(_watch.OnProbeReply(probe.Hop));
                break;
            case EchoReplyReceived:
                break;
            case NeighboursObserved seen:
                _isQueryingNeighbours = false;
                UpdateState(seen.Neighbours.Aggregate(_watch, (watch, n) => watch.OnNeighbourState(n.Hop, n.State)));
                break;
            case Status.Failure failure:
                _isQueryingNeighbours = false;
                _log.Warning(failure.Cause, "failed to read the kernel's neighbour table");
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnTick()
    {
        var members = node
            .ReadModels.Cluster.Current.Members.Where(m => m is { IsSelf: false, Host: not null, OlderDuplicate: null })
            .GroupBy(m => m.Host!.Value)
            .ToDictionary(g => g.Key, g => g.Any(m => m.Reachable));
        var watch = _watch.WithMembers(
            members,
            node.ReadModels.Catalogue.Current.Hosts.ContainsKey,
            node.Clock.GetUtcNow()
        );
        if (TryOpenSocket(_tick++))
            watch = Probe(watch);
        UpdateState(watch);
    }

    private PeerLivenessTracker Probe(PeerLivenessTracker watch)
    {
        var hopsChanged =
            _tick % PeerLivenessTracker.MaxProbeIntervalTicks == 0
            && !ReferenceEquals(_hops, node.ReadModels.Hops.Current);
        if (hopsChanged)
        {
            _hops = node.ReadModels.Hops.Current;
            watch = watch.WithHops(_hops);
        }

        foreach (var (probeId, _) in _pendingProbes.Where(a => _tick - a.Value.Tick > ProbeTimeoutTicks).ToArray())
            _pendingProbes.Remove(probeId);
        var (next, toProbe, toQuery) = watch.Tick(_tick);
        foreach (var hop in toProbe)
            SendProbe(hop);
        if (hopsChanged || _tick % RoutedPingIntervalTicks == 0)
            toQuery = [.. toQuery.Concat(next.Hops.Keys.Where(h => h.IsTunnelled)).Distinct()];
        if (!toQuery.IsEmpty && !_isQueryingNeighbours)
        {
            _isQueryingNeighbours = true;
            workers.GetNeighbours(toQuery).PipeTo(Self);
        }

        return next;
    }

    private void SendProbe(Hop hop)
    {
        if (node.ReadModels.Kernel.Current.Observed.Link(hop.Link) is not { } link)
            return;
        var probeId = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        _pendingProbes[probeId] = (hop, _tick);
        _echo!.SendProbe(hop.Address, link.Index, probeId);
    }

    private bool TryOpenSocket(long tick)
    {
        if (_echo is not null || settings.Open is null || tick % OpenRetryTicks != 0)
            return _echo is not null;
        try
        {
            var self = Self;
            _echo = settings.Open(probeId => self.Tell(new EchoReplyReceived(probeId)));
            _problem = "";
        }
        catch (IOException e)
        {
            if (_problem.Length == 0)
                _log.Error(e, "failed to open the socket for probing next hops");
            _problem = e.Message;
        }

        return _echo is not null;
    }

    private void UpdateState(PeerLivenessTracker watch)
    {
        var (previous, dead) = (node.ReadModels.Peers.Current, watch.DeadHops);
        _watch = watch;
        if (previous.Peers.Equals(watch.Peers) && previous.Dead.SetEquals(dead) && previous.Problem == _problem)
            return;
        var current = new PeerReadModel(watch.Peers, dead, _problem);
        node.ReadModels.Peers.Current = current;
        LogChanges(previous, current);
        Context.System.EventStream.Publish(new PeersChanged(current));
    }

    private void LogChanges(PeerReadModel previous, PeerReadModel current)
    {
        foreach (var hop in current.Dead.Except(previous.Dead))
        {
            _log.Warning(
                "next hop {Hop} is dead: neither its daemon nor its kernel responds. Withdrawing its routes",
                hop
            );
        }

        foreach (var hop in previous.Dead.Except(current.Dead))
            _log.Info("next hop {Hop} is no longer considered dead", hop);
        foreach (var (host, health) in current.Peers)
        {
            if (previous.GetState(host) != health.State)
                _log.Info("host {Host} is {State}", node.ReadModels.Catalogue.Current.HostName(host), health.State);
        }
    }

    private sealed record EchoReplyReceived(ulong ProbeId) : INoSerializationVerificationNeeded;

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}
