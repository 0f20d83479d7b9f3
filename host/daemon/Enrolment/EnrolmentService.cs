using System.Collections.Concurrent;
using System.Net;
using System.Threading.Channels;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Holds the state that all enrolment components share, and runs one membership change at a time.</summary>
internal sealed class EnrolmentService(DaemonContext daemon)
{
    /// <summary>The number of hosts to contact concurrently.</summary>
    public const int MaxConcurrentHosts = 16;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(50);

    /// <summary>Leaves time for a rollback within the timeout of ipvlanctl.</summary>
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(45);

    /// <summary>Holds an item while an operation runs.</summary>
    private readonly Channel<bool> _running = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _renamed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public DaemonContext Daemon => daemon;

    public DaemonSettings Settings => daemon.Settings;

    public NodeContext Node => daemon.Node.Context;

    public ReadModels Models => Node.ReadModels;

    public ILoggingAdapter Log => daemon.Node.System.Log;

    public EnrolmentStore Store { get; } = new(daemon.Settings.Data);

    public AuthorityKey AuthorityKey => new(this);

    public EnrolmentServer Server => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>The last certificate that this host has signed for each profile that renews itself.</summary>
    public ConcurrentDictionary<(string Name, string KeyHash, Uri Role), string> Renewals { get; } = [];

    /// <summary>Completes when the host has left its cluster and the node must restart.</summary>
    public Task WhenLeft => _left.Task;

    /// <summary>Completes when the node must restart to take the machine's new name.</summary>
    public Task WhenRenamed => _renamed.Task;

    /// <summary>The current step of a running command, or empty.</summary>
    public string Progress { get; set; } = "";

    public DateTimeOffset Now => Node.Clock.GetUtcNow();

    public string Self => new IPEndPoint(Settings.Bind, Settings.Port).ToString();

    public Guid ClusterId => Node.View.Current.Host.Cluster?.Id ?? default;

    /// <summary>The registry host as ADDRESS:PORT, or null if none is reachable.</summary>
    public string? Registry => Models.Cluster.Current.Registry?.Split('@')[^1];

    /// <summary>The other reachable hosts as ADDRESS:PORT.</summary>
    public IEnumerable<string> ReachableHosts =>
        Models
            .Cluster.Current.Members.Where(m => m is { IsSelf: false, Reachable: true, Host: not null })
            .Select(m => m.Address.Split('@')[^1]);

    /// <summary>The other hosts that this host remembers, by name and last known address.</summary>
    public IEnumerable<Domain.Clustering.KnownMember> OtherHosts =>
        (Node.View.Current.Host.Cluster?.Members ?? []).Where(m => m.Host != Node.Host);

    /// <summary>Whether this host is a member, is registered and has applied its cluster's state.</summary>
    public bool IsRegistered =>
        Registry is not null
        && Models.Cluster.Current.Members.Any(m => m.IsSelf)
        && Models.Compared.Current.Cluster == ClusterId
        && Models.Catalogue.Current.Hosts.ContainsKey(Node.Host)
        && Models.Registration.Current is { Refusal: null, IsPending: false };

    public string ClusterProblem =>
        Models.Cluster.Current.Problem
        ?? (Models.Registration.Current.Refusal ?? Models.Fence)?.Text
        ?? "the registry has not responded.";

    public static Refusal RegistryUnreachable { get; } =
        new(RefusalCodes.RegistryUnreachable, "the registry is unreachable. Check 'ipvlanctl cluster status'.");

    /// <summary>The record of an enrolled host. Call <see cref="CheckEnrolled"/> first.</summary>
    public EnrolmentRecord Record => Settings.Enrolment ?? throw new InvalidOperationException("The host has left.");

    public Refusal? CheckEnrolled() =>
        CheckNotManual()
        ?? (
            Settings.Enrolment is null
                ? new(
                    RefusalCodes.NotEnrolled,
                    "this host is standalone. Run 'ipvlanctl cluster init' or 'ipvlanctl cluster join' first."
                )
                : null
        );

    public Refusal? CheckNotManual() =>
        Settings.ManualSetting is { } setting
            ? new(
                RefusalCodes.ConfigurationInvalid,
                $"{setting} is set, so this host's cluster is configured manually and does not use join tokens. Add "
                    + "hosts with 'ipvland certs', or remove the cluster and TLS settings and restart ipvland."
            )
            : null;

    /// <param name="operation">Runs on the thread pool, and receives its deadline.</param>
    /// <param name="cancel">Cancels only the wait for other operations.</param>
    public async Task<Result<T>> RunExclusive<T>(
        Func<CancellationToken, Task<Result<T>>> operation,
        CancellationToken cancel
    )
        where T : notnull
    {
        await _running.Writer.WriteAsync(true, cancel);
        try
        {
            if (WhenLeft.IsCompleted)
                return new Refusal(RefusalCodes.NotReady, "this host is leaving its cluster. Retry shortly.");
            if (WhenRenamed.IsCompleted)
                return new Refusal(RefusalCodes.NotReady, "ipvland is restarting under a new name. Retry shortly.");
            using var deadline = new CancellationTokenSource(OperationTimeout);
            return await Task.Run(() => operation(deadline.Token), CancellationToken.None);
        }
        catch (StoreWriteException e)
        {
            return new Refusal(RefusalCodes.JournalFailed, e.Message);
        }
        finally
        {
            Progress = "";
            _running.Reader.TryRead(out _);
        }
    }

    public void MarkLeft() => _left.TrySetResult();

    /// <summary>
    /// Restarts a standalone node whose machine has been renamed, because enrolment makes the name permanent. The
    /// daemon of a cloned machine usually starts under the template's name.
    /// </summary>
    /// <returns>The refusal of the current request, or null if the name is up to date.</returns>
    public Refusal? RestartIfRenamed()
    {
        var name = Environment.MachineName;
        if (Settings is not { Enrolment: null, UsesMachineName: true } || name == Node.HostName)
            return null;
        _renamed.TrySetResult();
        return new(
            RefusalCodes.IdentityChanged,
            $"this machine was renamed from {Node.HostName} to {name}, and ipvland is restarting under the new name. "
                + "Retry in a few seconds."
        );
    }

    public string GetPin()
    {
        using var authority = Store.LoadAuthority();
        return JoinToken.GetPin(authority);
    }

    /// <summary>Creates the request for this host's first certificate from the token's cluster.</summary>
    public PeerRequest CreateJoinRequest(JoinToken token)
    {
        using var key = Store.LoadOrCreateKey();
        return new(
            PeerRequest.Join,
            Node.HostName,
            token.Secret,
            HostCertificates.CreateRequest(key),
            Host: Node.Host.Value,
            HasHadPeers: Node.View.Current.Host.HasHadPeers
        )
        { };
    }

    /// <summary>Sends a request that is authenticated by this host's certificate.</summary>
    public async Task<Result<PeerResponse>> Send(string host, PeerRequest request, CancellationToken cancel)
    {
        using var certificate = Store.LoadCertificate();
        var client = new EnrolmentClient(Node, GetPin(), certificate) { Trusted = Store.LoadAuthorities() };
        return await client.Send(host, request, cancel);
    }

    public Task<Result<T>> Ask<T>(NodeCommand<T> command)
        where T : notnull => daemon.Node.Ask(command, RequestTimeout);

    public Task<Result<JoinTokenList>> AskRegistry(IEnrolmentRequest request) => Ask(new EnrolmentCommand(request));

    /// <summary>Changes an enrolled host's files under a lock, and refreshes the daemon's settings from them.</summary>
    /// <returns>Null on success.</returns>
    public Refusal? Update(Action change)
    {
        Refusal? refusal = null;
        try
        {
            daemon.Reload!.UpdateEnrolment(() =>
            {
                refusal = CheckEnrolled();
                if (refusal is null)
                    change();
            });
            return refusal;
        }
        catch (StoreWriteException e)
        {
            return new(RefusalCodes.JournalFailed, e.Message);
        }
    }

    /// <summary>Changes the stored files while the cluster connection is closed, then lets it reopen.</summary>
    public Task Reconnect(string reason, Action change)
    {
        var update = new Task(
            () => daemon.Reload!.UpdateEnrolment(change),
            TaskCreationOptions.RunContinuationsAsynchronously
        );
        daemon.Node.System.EventStream.Publish(new ReconfigureCluster(reason, () =>
            {
                update.Start(TaskScheduler.Default);
                return update;
            }));
        return update.WaitAsync(RequestTimeout);
    }

    /// <summary>Returns whether the condition became true before the deadline or this host's retirement.</summary>
    public Task<bool> WaitUntil(Func<bool> condition, CancellationToken deadline) =>
        Models.WaitUntil(condition, Node.Ended.Task.WaitAsync(deadline));

    public EnrolmentStatus GetStatus() =>
        new(
            Node.HostName,
            Settings switch
            {
                { Enrolment: not null } => "enrolled",
                { ManualSetting: not null } => "manual",
                _ => "standalone",
            },
            Self,
            daemon.Credentials?.Certificate.NotAfter.ToUniversalTime(),
            AuthorityKey.GetHolders(),
            Progress
        );
}
