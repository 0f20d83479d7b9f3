using System.Diagnostics;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Daemon.Web;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Process-wide state for the APIs and health checks: the node, settings, credentials and start time.
/// </summary>
/// <param name="startedTicks">Stopwatch ticks at the start of the process.</param>
/// <param name="readyAt">When the APIs opened.</param>
internal sealed class DaemonContext(Node node, DaemonSettings settings, long startedTicks, DateTimeOffset readyAt)
{
    private readonly Latest<DaemonSettings> _settings = new(settings);

    public Node Node => node;

    /// <summary>The current settings, including reloaded values.</summary>
    public DaemonSettings Settings
    {
        get => _settings.Current;
        set => _settings.Current = value;
    }

    public Task NextSettingsChange => _settings.NextChange;

    /// <summary>The host's TLS credentials, or null if TLS is off or the files have not been usable yet.</summary>
    public HostCredentials? Credentials { get; set; } = HostCredentials.TryLoad(settings.Tls);

    public string PageKey { get; init; } = PageAccess.CreateKey();

    /// <summary>The reload handler, or null if reloading is unavailable.</summary>
    public NodeReload? Reload { get; set; }

    public EnrolmentService Enrolment => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>The Kubernetes jobs, or null if this host does not run in the DaemonSet.</summary>
    public KubernetesIntegration? Kubernetes { get; set; }

    public PodmanObserver Podman { get; } = new(new(node, "podman"), node.Context, PodmanObserver.DefaultSocket);

    public ClusterPortApi ClusterPort => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>When the check of the registry's database began to fail, or null if it passes.</summary>
    public DateTimeOffset? DatabaseUnreachableSince { get; set; }

    public JournalRetention Retention { get; } =
        new(node, settings.JournalPath) { IsRegistryShared = settings.Journal.IsShared };

    public DateTimeOffset ReadyAt => readyAt;

    public double ReadySeconds { get; } = Stopwatch.GetElapsedTime(startedTicks).TotalSeconds;
}
