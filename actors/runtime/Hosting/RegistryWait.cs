namespace IpvlanActors.Runtime.Hosting;

/// <summary>
/// Decides how long to wait after a reboot for the registry to confirm this host's address blocks. Each connection step
/// has its own timeout, because on a busy machine one step could use up an overall timeout.
/// </summary>
internal sealed class RegistryWait(NodeContext node)
{
    private enum Step
    {
        /// <summary>The connection to the cluster is being opened for the first time.</summary>
        Opening,

        /// <summary>No other host has answered yet.</summary>
        Searching,

        /// <summary>Another host has responded, but this host is not a full member yet.</summary>
        Joining,

        /// <summary>A request has been sent to the registry, which may be down.</summary>
        Registering,
    }

    private readonly long _started = node.Clock.GetTimestamp();
    private long _stepStarted = node.Clock.GetTimestamp();
    private Step _step;
    private bool _hasPeerResponded;

    public TimeSpan Elapsed => node.Clock.GetElapsedTime(_started);

    /// <summary>Whether the current step of contacting the registry (see <see cref="Update"/>) has time left.</summary>
    public bool IsReplyExpected => node.Clock.GetElapsedTime(_stepStarted) < GetTimeout(_step);

    /// <summary>Records that another host of the cluster has responded.</summary>
    public void OnPeerResponded()
    {
        _hasPeerResponded = true;
        Update();
    }

    public void Update()
    {
        if (GetCurrentStep() is var step && step != _step)
            (_step, _stepStarted) = (step, node.Clock.GetTimestamp());
    }

    private Step GetCurrentStep()
    {
        var cluster = node.ReadModels.Cluster.Current;
        return cluster.Members.FirstOrDefault(m => m.IsSelf) is { } self
            ? self.Status is "Joining" or "WeaklyUp"
                ? Step.Joining
                : Step.Registering
            : _hasPeerResponded
                ? Step.Joining
                : _step == Step.Opening && cluster.Problem is null
                    ? Step.Opening
                    : Step.Searching;
    }

    private static TimeSpan GetTimeout(Step step) =>
        step switch
        {
            Step.Searching => TimeSpan.FromSeconds(5),
            Step.Registering => TimeSpan.FromSeconds(10),
            _ => TimeSpan.FromSeconds(30),
        };
}
