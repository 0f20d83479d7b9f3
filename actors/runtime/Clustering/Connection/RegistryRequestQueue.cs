using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Sends this host's requests to the registry, in order, and retries them while the registry restarts or moves. This is
/// the only place on the host where they wait. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
/// <remarks>
/// A request first waits until the host has tried to register, because the registry refuses unknown hosts. It is then
/// assigned to the current connection and waits for the registry. It is never sent through a later connection, which
/// may lead to another cluster, or after its caller's timeout.
/// </remarks>
internal sealed class RegistryRequestQueue(
    IActorRef supervisor,
    ClusterConnection connection,
    ClusterStatus status,
    TimeProvider clock,
    ILoggingAdapter log
)
{
    /// <summary>How long a request for an address block waits for a reconnect. Other requests do not wait.</summary>
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly long _origin = clock.GetTimestamp();
    private readonly List<Entry> _waiting = [];
    private Session _session = new(TimeSpan.Zero);

    private TimeSpan Now => clock.GetElapsedTime(_origin);

    public void Send(IRegistryRequest request, IActorRef replyTo)
    {
        // A registration after the request to leave would add this host again.
        if (request is RegisterHostRequest && _session.IsLeaving)
            return;
        Enqueue(
            new(ResendRules.WithRequestId(request), replyTo, Now)
            {
                Session = request is RegisterHostRequest ? _session : null,
            }
        );
    }

    /// <summary>Handles a new request, or one that came back to the supervisor for another attempt.</summary>
    public void Enqueue(Entry entry)
    {
        if (!TryFinishWaiting(entry))
            _waiting.Add(entry);
    }

    /// <summary>Sends the requests that can be sent, and refuses those that cannot wait any longer.</summary>
    public void Flush() => _waiting.RemoveAll(TryFinishWaiting);

    public void OnOpened() => _session = new(Now);

    public void OnAdmitted() => _session.IsAdmitted = true;

    public void OnRegistrationEnded()
    {
        _session.HasTriedToRegister = true;
        Flush();
    }

    /// <summary>Switches to a new registry, or to none. Unanswered requests are sent again.</summary>
    public void OnRegistryLocated(IActorRef? registry)
    {
        _session.Registry?.Stopped.Cancel();
        _session.Registry = registry is null ? null : new(registry, new());
        Flush();
    }

    /// <summary>Fails the waiting requests when the supervisor stops.</summary>
    public void Stop()
    {
        var interrupted = RegistryRefused.From(FailureReplies.Interrupted);
        foreach (var entry in _waiting)
            entry.ReplyTo.Tell(entry.Session is null ? DisconnectedReplies.NotJoined : interrupted);
    }

    /// <returns>True if the request was sent or refused.</returns>
    private bool TryFinishWaiting(Entry entry)
    {
        if ((Now >= entry.Deadline ? TimedOut(entry) : CheckCanWait(entry)) is { } refusal)
        {
            entry.ReplyTo.Tell(refusal);
            return true;
        }

        if (entry.Session is null && connection.IsOpen && _session.HasTriedToRegister)
            Assign(entry);
        if (entry.Session?.Registry is not { } registry)
        {
            if (entry.Request is not RegisterHostRequest)
                connection.Cluster?.Locator.Tell(new RegistryNeeded());
            return false;
        }

        Attempt(entry, registry).PipeTo(entry.ReplyTo); // Pipes only an unexpected failure.
        return true;
    }

    /// <summary>Returns why a request may not wait for a usable connection, or null if it may or has one.</summary>
    private RegistryRefused? CheckCanWait(Entry entry)
    {
        if (entry.Session is not null)
            return null;
        if (connection.HasLeft)
            return DisconnectedReplies.HasLeft;
        var isJoining = Now - _session.OpenedAt < ClusterNodeActor.RequestTimeout;
        if (connection.IsOpen)
            return _session.IsAdmitted || isJoining ? null : DisconnectedReplies.NotJoined;
        return entry.Request is ClaimBlockRequest && Now - entry.TimedFrom < ReconnectTimeout
            ? null
            : DisconnectedReplies.NotConnected(status.Problem);
    }

    private void Assign(Entry entry)
    {
        entry.Session = _session;
        if (Now is var now && now + ClusterNodeActor.RequestTimeout < entry.Deadline)
            (entry.TimedFrom, entry.Deadline) = (now, now + ClusterNodeActor.RequestTimeout);
        _session.IsLeaving |= entry.Request is LeaveClusterRequest;
        if (entry.Request is ForgetHostRequest forget)
            DownWithoutRegistry(connection.Cluster!.System, forget.Host);
    }

    /// <summary>Sends a request once. The rest runs outside the actor, so that the reply passes no mailbox.</summary>
    private async Task Attempt(Entry entry, RunningRegistry registry)
    {
        try
        {
            // Ask would wait indefinitely if the deadline had just passed.
            var timeout = TimeSpan.FromTicks(Math.Max(1, (entry.Deadline - Now).Ticks));
            var reply = await registry.Actor.Ask<IClusterMessage>(entry.Request, timeout, registry.Stopped.Token);
            if (GetFinalReply(entry, reply) is { } final)
            {
                entry.ReplyTo.Tell(final, ActorRefs.NoSender);
                return;
            }

            // The pause ends early when the registry moves.
            await Task.Delay(RetryInterval, registry.Stopped.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (AskTimeoutException)
        {
            entry.ReplyTo.Tell(TimedOut(entry), ActorRefs.NoSender);
            return;
        }
        catch (OperationCanceledException)
        {
            entry.Interruptions++; // The registry has stopped, so the request waits for its successor.
        }

        supervisor.Tell(entry, entry.ReplyTo);
    }

    /// <summary>Returns the reply for the caller, or null if the request is to be sent again.</summary>
    private IClusterMessage? GetFinalReply(Entry entry, IClusterMessage reply)
    {
        if (reply is not RegistryRefused { Reason: var refusal })
            return reply;
        if (refusal.Code == RefusalCodes.OutcomeUnknown)
            entry.Interruptions++;
        var mayRepeat = entry.Interruptions < ResendRules.MaxInterruptedAttempts;
        if (ResendRules.IsTransient(entry.Request, refusal, mayRepeat) && entry.Deadline - Now >= 4 * RetryInterval)
            return null;
        return entry.Interruptions > 0
            ? new RegistryRefused(ResendRules.AfterInterruption(entry.Request, refusal))
            : reply;
    }

    /// <summary>
    /// Marks an unreachable host as down when no registry is running to do so. The registry cannot move to a new host
    /// while its old host is still a cluster member.
    /// </summary>
    private void DownWithoutRegistry(ActorSystem system, HostId lost)
    {
        if (
            ClusterRoster.Get(system).Current is { Registry: null, IsSelfMember: true }
            && new ClusterDirectory(system).DownUnreachable(lost)
        )
        {
            log.Warning(
                "marked host {Host} as down for 'ipvlanctl cluster forget'. Its address blocks cannot be released "
                    + "until the registry is available",
                lost
            );
        }
    }

    private static RegistryRefused TimedOut(Entry entry) =>
        DisconnectedReplies.TimedOut(entry.Deadline - entry.TimedFrom);

    internal sealed class Entry(IRegistryRequest request, IActorRef replyTo, TimeSpan queuedAt)
    {
        public IRegistryRequest Request { get; } = request;

        public IActorRef ReplyTo => replyTo;

        /// <summary>The connection that the request is assigned to, or null if it has none yet.</summary>
        public Session? Session { get; set; }

        /// <summary>The number of attempts that ended with an unknown outcome.</summary>
        public int Interruptions { get; set; }

        /// <summary>The start of the period that ends with <see cref="Deadline"/>.</summary>
        public TimeSpan TimedFrom { get; set; } = queuedAt;

        /// <summary>The caller's deadline. It is shortened once the request only waits for the registry.</summary>
        public TimeSpan Deadline { get; set; } = queuedAt + request.Timeout;
    }

    /// <summary>The progress of one cluster connection towards the registry.</summary>
    internal sealed class Session(TimeSpan openedAt)
    {
        public TimeSpan OpenedAt => openedAt;

        public bool IsAdmitted { get; set; }

        public bool HasTriedToRegister { get; set; }

        public bool IsLeaving { get; set; }

        public RunningRegistry? Registry { get; set; }
    }

    internal sealed record RunningRegistry(IActorRef Actor, CancellationTokenSource Stopped);
}
