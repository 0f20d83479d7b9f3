using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Maintains <see cref="RolloutState.Applied"/>. After a change of the configuration, it waits until the actors that
/// own the networks, the filters and the cached catalogue have finished their work, and records the result.
/// </summary>
internal sealed class RolloutActor(NodeContext node, IActorRef networks, IActorRef cache, ReconcilerSteps steps)
    : UntypedActor,
        IWithTimers
{
    /// <summary>How long reachable hosts may take before <c>status</c> reports them.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);

    private readonly ReadModels _models = node.ReadModels;
    private ConfigurationDigest? _lastSeen;
    private bool _isRunning;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Signal.Changed);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Signal.Changed:
                Task.WhenAny(_models.Catalogue.NextChange, _models.Kernel.NextChange)
                    .PipeTo(Self, success: () => Signal.Changed);
                Check(isRetry: false);
                break;
            case Signal.Retry:
                Check(isRetry: true);
                break;
            case Signal.GraceEnded:
                _models.Rollout.IsRecent = false;
                break;
            case AppliedConfiguration applied:
                _isRunning = false;
                if (!applied.Equals(_models.Rollout.Applied.Current))
                    node.Writers.Applied.Current = applied;
                if (!applied.Failures.IsEmpty)
                    Timers.StartSingleTimer(Signal.Retry, Signal.Retry, RetryInterval);
                if (IsOutdated(applied, _models.Rollout.Desired))
                    Check(isRetry: false);
                break;
            case Status.Failure: // A step timed out, so the other hosts see this one as late.
                _isRunning = false;
                Timers.StartSingleTimer(Signal.Retry, Signal.Retry, RetryInterval);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>A cluster that has changed nothing publishes nothing, so that idle hosts keep empty feeds.</summary>
    private static bool IsOutdated(AppliedConfiguration applied, DesiredConfiguration desired) =>
        applied.Digest != desired.Digest || (applied.Version > 0 && applied.Cluster != desired.Catalogue.Cluster);

    private void Check(bool isRetry)
    {
        var (desired, applied) = (_models.Rollout.Desired, _models.Rollout.Applied.Current);
        if (desired.Digest != _lastSeen)
        {
            (_lastSeen, _models.Rollout.IsRecent) = (desired.Digest, true);
            Timers.StartSingleTimer(Signal.GraceEnded, Signal.GraceEnded, GracePeriod);
        }

        var (kernel, isOutdated) = (_models.Kernel.Current, IsOutdated(applied, desired));
        var mayHaveFailed = desired.Digest.Networks != 0 && !kernel.Failed.IsEmpty && applied.Failures.IsEmpty;
        if (_isRunning || kernel == KernelReport.Empty || !(isOutdated || isRetry || mayHaveFailed))
            return;
        _isRunning = true;
        var next = isOutdated ? new(desired.Catalogue.Cluster, desired.Catalogue.Version, desired.Digest) : applied;
        WaitUntilApplied(next, desired.Catalogue).PipeTo(Self);
    }

    private async Task<AppliedConfiguration> WaitUntilApplied(AppliedConfiguration next, Catalogue catalogue)
    {
        var saving = cache.Request(new CatalogueCacheActor.Flush(), StepTimeout);
        await networks.Request(new AwaitUpdates(), StepTimeout);
        var failures = new List<ConfigurationFailure>();
        if (await steps.Sync() is { } fault)
            failures.AddRange(ForParts(fault.Text, ConfigurationPart.Rules, ConfigurationPart.Networks));
        if ((await saving).Refusal is { } unsaved)
            failures.AddRange(ForParts(unsaved.Text, ConfigurationPart.Rules, ConfigurationPart.Revocations));
        return next.WithFailures(failures.Concat(FindNetworkFailures(catalogue)));

        IEnumerable<ConfigurationFailure> ForParts(string cause, params ConfigurationPart[] parts) =>
            parts.Where(part => next.Digest.Get(part) != 0).Select(part => new ConfigurationFailure(part, "", cause));
    }

    /// <summary>Skips networks that are not attached, because no container can use an earlier form of those.</summary>
    private IEnumerable<ConfigurationFailure> FindNetworkFailures(Catalogue catalogue)
    {
        var kernel = _models.Kernel.Current;
        foreach (var (id, local) in _models.View.Current.Networks)
        {
            if (catalogue.Networks.GetValueOrDefault(id)?.Spec is not { Revision: > 0 } spec || local.Spec is null)
                continue;
            var cause = spec.Supersedes(local.Spec)
                ? _models.AttachFailures.Current.GetValueOrDefault(id)?.Text ?? "the update is not journaled yet"
                : kernel.Failure ?? kernel.FindFault(local)?.Text;
            if (cause is not null)
                yield return new(ConfigurationPart.Networks, spec.Name, cause);
        }
    }

    private enum Signal
    {
        Changed,
        Retry,
        GraceEnded,
    }
}
