using System.Runtime.CompilerServices;
using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client.Watching;

/// <summary>
/// Keeps the client's view of the cluster current, from its first use until the client closes. It follows the connected
/// host's state instead of the journals, so compaction and restores do not affect it. After a failover it loads the new
/// host's state in full before it replaces the view. Thread-safe.
/// </summary>
internal sealed class Informer(Func<Requester> getRequester, Action<string> warn)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private volatile Snapshot _latest = new(null, [], null);
    private int _uses;

    /// <exception cref="IpvlanRefusedException">The hosts reject the client, or are too old for the view.</exception>
    /// <exception cref="TimeoutException">The view has not been loaded within the request's timeout.</exception>
    public async Task<ClusterState> GetState(Requester request)
    {
        try
        {
            var snapshot = await WaitUntilLoaded(request.Cancel).WaitAsync(request.Timeout, request.Cancel);
            return snapshot.Rejection is { } rejection ? throw new IpvlanRefusedException([rejection]) : snapshot.State;
        }
        catch (TimeoutException)
        {
            throw request.CreateTimeoutError();
        }
    }

    /// <summary>Yields the messages of <see cref="WatchCluster"/>. It ends only with an exception.</summary>
    public async IAsyncEnumerable<ClusterChange> Watch([EnumeratorCancellation] CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, getRequester().Cancel);
        var snapshot = await WaitUntilLoaded(stop.Token);
        yield return new WatchStarted();
        for (Snapshot? delivered = null; ; (delivered, snapshot) = (snapshot, _latest))
        {
            var isChanged = delivered?.Warnings.SequenceEqual(snapshot.Warnings) != true;
            foreach (var change in snapshot.Items!.GetChangesSince(delivered?.Items ?? ClusterItems.Empty))
            {
                isChanged = true;
                yield return change;
            }

            if (isChanged)
                yield return new ClusterSynced { Warnings = snapshot.Warnings, Rejection = snapshot.Rejection };
            await snapshot.Replaced.Task.WaitAsync(stop.Token);
        }
    }

    /// <exception cref="IpvlanRefusedException">The view has never been loaded, and the hosts refuse it.</exception>
    private async Task<Snapshot> WaitUntilLoaded(CancellationToken cancel)
    {
        if (Interlocked.Increment(ref _uses) == 1)
            _ = Task.Run(Run, CancellationToken.None);
        for (var snapshot = _latest; ; snapshot = _latest)
        {
            if (snapshot.Items is not null)
                return snapshot;
            if (
                snapshot.Error is IpvlanRefusedException
                {
                    Code: ClientProtocol.RequestUnknown or ClientProtocol.Unauthorized,
                } refused
            )
            {
                throw new IpvlanRefusedException(refused.Reasons);
            }

            await snapshot.Replaced.Task.WaitAsync(cancel);
        }
    }

    private async Task Run()
    {
        var (requester, received, mark, isCaughtUp) = (getRequester(), ClusterItems.Empty, FollowFrom.Now, false);
        while (!requester.Cancel.IsCancellationRequested)
        {
            try
            {
                var news = await Poll(requester, mark, isCaughtUp ? LongPoller.PollDuration : TimeSpan.Zero);
                received = news.State.Aggregate(news.StateReset ? ClusterItems.Empty : received, (all, item) =>
                    all.Apply(item)
                );
                if (!news.More && (!isCaughtUp || news.StateReset || news.State.Count > 0))
                    Publish(new(received.ToView(_latest.Items ?? ClusterItems.Empty), [.. received.Warnings], null));
                (mark, isCaughtUp) = (news.StateMark, !news.More);
            }
            catch (Exception e) when (!requester.Cancel.IsCancellationRequested)
            {
                isCaughtUp = false;
                Report(e, requester);
                await Requester.TryDelay(RetryDelay, requester.Cancel);
            }
            catch (OperationCanceledException)
            {
                // The client has closed, which also cancels every reader.
            }
        }
    }

    private static async Task<Wire.News> Poll(Requester requester, string mark, TimeSpan wait)
    {
        var request = new Wire.Request
        {
            Follow = new()
            {
                State = mark,
                Kinds = { ClusterItems.Kinds },
                WaitMs = (uint)wait.TotalMilliseconds,
            },
        };
        return requester.Require((await requester.Send(request, wait + Requester.QueryTimeout, requester.Cancel)).News);
    }

    private void Report(Exception error, Requester requester)
    {
        var cause =
            error is IpvlanRefusedException ? error.Message : requester.Connection.Problem ?? "no host replies.";
        var text = $"the view of the cluster is not being updated: {cause}";
        var latest = _latest;
        if (latest.Error is not null && latest.Warnings[0] == text)
            return;
        if (latest.Error is not null || !LongPoller.IsTransient(error))
            warn(text);
        Publish(new(latest.Items, [text, .. latest.Items?.Warnings ?? []], error));
    }

    private void Publish(Snapshot next)
    {
        var previous = _latest;
        _latest = next;
        previous.Replaced.SetResult();
    }

    /// <param name="Items">The view, or null until it has been loaded.</param>
    /// <param name="Error">Why the last poll failed, or null.</param>
    private sealed record Snapshot(ClusterItems? Items, IReadOnlyList<string> Warnings, Exception? Error)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public RefusalReason? Rejection => LongPoller.GetRejection(Error);

        public ClusterState State => field ??= Items!.ToState() with { Warnings = Warnings };
    }
}
