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

/// <summary>Published when the health of peers or next hops changes, after the read model is updated.</summary>
public sealed record PeersChanged(PeerReadModel Peers) : INoSerializationVerificationNeeded;

/// <summary>
/// Monitors peer liveness. Runs the probes and neighbour queries that PeerWatch requests, and publishes changes.
/// </summary>
internal sealed class PeerWatchActor(NodeContext node, KernelLanes lanes, ProbeSettings settings)
    : UntypedActor,
        IWithTimers
{
    /// <summary>The probe timeout, in ticks. Later replies are ignored.</summary>
    private const int AnswerWithin = 8;

    private const int OpenEvery = 40;

    /// <summary>
    /// The ticks between pings to hosts behind routers, even healthy ones. A lost ping indicates failure only if the
    /// host has responded to one before.
    /// </summary>
    private const int AskBeyondEvery = 150;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<ulong, (Hop Hop, long Tick)> _asked = [];
    private PeerWatch _watch = PeerWatch.Of(settings.Count);
    private IEcho? _echo;
    private ImmutableHashSet<Hop>? _hops;
    private string _problem = "";
    private long _tick;
    private bool _looking;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("tick", Tick.Instance, settings.Interval);

    protected override void PostStop() => _echo?.Dispose();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                Step();
                break;
            case EchoAnswered answered when _asked.Remove(answered.Number, out var asked):
                Change(_watch.Answered(asked.Hop));
                break;
            case EchoAnswered:
                break;
            case NeighboursSeen seen:
                _looking = false;
                Change(seen.Neighbours.Aggregate(_watch, (watch, n) => watch.Seen(n.Hop, n.State)));
                break;
            case Status.Failure failure:
                _looking = false;
                _log.Warning(failure.Cause, "failed to read the kernel's neighbour table");
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Step()
    {
        var members = node
            .ReadModels.Cluster.Current.Members.Where(m => m is { IsSelf: false, Host: not null, Elder: null })
            .GroupBy(m => m.Host!.Value)
            .ToDictionary(g => g.Key, g => g.Any(m => m.Reachable));
        var watch = _watch.Members(
            members,
            node.ReadModels.Catalogue.Current.Hosts.ContainsKey,
            node.Clock.GetUtcNow()
        );
        if (IsOpen(_tick++))
            watch = Probe(watch);
        Change(watch);
    }

    private PeerWatch Probe(PeerWatch watch)
    {
        var isNew = _tick % PeerWatch.TicksPerTurn == 0 && !ReferenceEquals(_hops, node.ReadModels.Hops.Current);
        if (isNew)
        {
            _hops = node.ReadModels.Hops.Current;
            watch = watch.Watch(_hops);
        }

        foreach (var (number, _) in _asked.Where(a => _tick - a.Value.Tick > AnswerWithin).ToArray())
            _asked.Remove(number);
        var (next, ask, look) = watch.Tick(_tick);
        foreach (var hop in ask)
            Ask(hop);
        if (isNew || _tick % AskBeyondEvery == 0)
            look = [.. look.Concat(next.Hops.Keys.Where(h => h.IsBeyond)).Distinct()];
        if (!look.IsEmpty && !_looking)
        {
            _looking = true;
            lanes.Neighbours(look).PipeTo(Self);
        }

        return next;
    }

    private void Ask(Hop hop)
    {
        if (node.ReadModels.Kernel.Current.Observed.Link(hop.Link) is not { } link)
            return;
        var number = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        _asked[number] = (hop, _tick);
        _echo!.Ask(hop.Address, link.Index, number);
    }

    private bool IsOpen(long tick)
    {
        if (_echo is not null || settings.Open is null || tick % OpenEvery != 0)
            return _echo is not null;
        try
        {
            var self = Self;
            _echo = settings.Open(number => self.Tell(new EchoAnswered(number)));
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

    private void Change(PeerWatch watch)
    {
        var (before, dead) = (node.ReadModels.Peers.Current, watch.Dead);
        _watch = watch;
        if (before.Peers.Equals(watch.Peers) && before.Dead.SetEquals(dead) && before.Problem == _problem)
            return;
        var now = new PeerReadModel(watch.Peers, dead, _problem);
        node.ReadModels.Peers.Current = now;
        Tell(before, now);
        Context.System.EventStream.Publish(new PeersChanged(now));
    }

    private void Tell(PeerReadModel before, PeerReadModel now)
    {
        foreach (var hop in now.Dead.Except(before.Dead))
        {
            _log.Warning(
                "next hop {Hop} is dead: neither its daemon nor its kernel responds. Withdrawing its routes",
                hop
            );
        }

        foreach (var hop in before.Dead.Except(now.Dead))
            _log.Info("next hop {Hop} is no longer considered dead", hop);
        foreach (var (host, health) in now.Peers)
        {
            if (before.StateOf(host) != health.State)
                _log.Info("host {Host} is {State}", node.ReadModels.Catalogue.Current.HostName(host), health.State);
        }
    }

    private sealed record EchoAnswered(ulong Number) : INoSerializationVerificationNeeded;

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}
