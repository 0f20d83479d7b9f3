using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Health;

/// <summary>The inputs of one run of health checks. The kernel is read once, when a check first needs it.</summary>
internal sealed class CheckContext(DaemonSettings settings, HostView view)
{
    private readonly DaemonContext? _daemon;

    public CheckContext(DaemonContext daemon)
        : this(daemon.Settings, daemon.Node.Context.View.Current) => _daemon = daemon;

    public DaemonSettings Settings => settings;

    public HostView View => view;

    public MachineFiles Files { get; init; } = new("/");

    public Func<KernelFeatures> ProbeKernel { get; init; } = KernelChecks.Probe;

    /// <summary>Why the journal could not be read without a daemon.</summary>
    public IReadOnlyList<HealthCondition> JournalProblems { get; init; } = [];

    public bool IsOffline => _daemon is null;

    public DaemonContext Daemon => _daemon ?? throw new InvalidOperationException("it needs a running daemon.");

    public ReadModels Models => Daemon.Node.Context.ReadModels;

    public ObservedKernel Kernel =>
        field ??= IsOffline
            ? KernelChecks.Observe()
            : LinkChecks.RefreshIfParentIsMissing(view, Models.Kernel.Current.Observed, KernelChecks.Observe);

    /// <summary>The result of a new probe of the kernel, which is also published to the daemon.</summary>
    public Task<KernelFeatures> Features =>
        field ??= Task.Run(() =>
            IsOffline ? ProbeKernel() : Daemon.Node.Context.Writers.Features.Current = ProbeKernel()
        );
}
