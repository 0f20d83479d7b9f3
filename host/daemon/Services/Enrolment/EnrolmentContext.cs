using System.Net;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>The state and the node operations that all enrolment components share.</summary>
internal sealed class EnrolmentContext(DaemonContext daemon)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(50);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public DaemonContext Daemon => daemon;

    public DaemonSettings Settings => daemon.Settings;

    public NodeContext Node => daemon.Node.Context;

    public ReadModels Models => Node.ReadModels;

    public ILoggingAdapter Log => daemon.Node.System.Log;

    public EnrolmentStore Store { get; } = new(daemon.Settings.Data);

    /// <summary>The current step of a running command, or empty.</summary>
    public string Progress { get; set; } = "";

    public DateTimeOffset Now => Node.Clock.GetUtcNow();

    public string Self => new IPEndPoint(Settings.Bind, Settings.Port).ToString();

    public Guid ClusterId => Node.View.Current.Host.Cluster?.Id ?? default;

    /// <summary>The registry host as ADDRESS:PORT, or null if none is reachable.</summary>
    public string? Registry => Models.Cluster.Current.Registry?.Split('@')[^1];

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

    public EnrolmentRecord RequireRecord()
    {
        RequireNoManualSetting();
        return Settings.Enrolment
            ?? throw new EnrolmentException(
                RefusalCodes.NotEnrolled,
                "this host is standalone. Run 'ipvlanctl cluster init' or 'ipvlanctl cluster join' first."
            );
    }

    public void RequireNoManualSetting()
    {
        if (Settings.ManualSetting is { } setting)
        {
            throw new EnrolmentException(
                RefusalCodes.ConfigurationInvalid,
                $"{setting} is set, so this host's cluster is configured manually and does not use join tokens. Add "
                    + "hosts with 'ipvland certs', or remove the cluster and TLS settings and restart ipvland."
            );
        }
    }

    public string RequireRegistry() =>
        Registry
        ?? throw new EnrolmentException(
            RefusalCodes.RegistryUnreachable,
            "the registry is unreachable. Check 'ipvlanctl cluster status'."
        );

    public string GetPin()
    {
        using var authority = Store.LoadAuthority();
        return JoinToken.GetPin(authority);
    }

    /// <summary>Sends a request that is authenticated by this host's certificate.</summary>
    public async Task<PeerResponse> Send(string host, PeerRequest request, CancellationToken cancel)
    {
        using var certificate = Store.LoadCertificate();
        return await new EnrolmentClient(Node, GetPin(), certificate).Send(host, request, cancel);
    }

    public async Task<T> Ask<T>(INodeCommand<T> command)
        where T : notnull =>
        (await daemon.Node.Ask(command, RequestTimeout)).Match(
            reply => reply,
            refused => throw new EnrolmentException(refused)
        );

    public Task<JoinTokenList> AskRegistry(IEnrolmentRequest request) => Ask(new EnrolmentCommand(request));

    /// <summary>Changes the stored files under a lock, and refreshes the daemon's settings from them.</summary>
    public void Update(Action change) => daemon.Reload!.UpdateEnrolment(change);

    /// <summary>Runs <see cref="Update"/> while the cluster connection is closed, then lets it reopen.</summary>
    public Task Reconnect(string reason, Action change)
    {
        var update = new Task(() => Update(change), TaskCreationOptions.RunContinuationsAsynchronously);
        daemon.Node.System.EventStream.Publish(new ReconfigureCluster(reason, () =>
            {
                update.Start(TaskScheduler.Default);
                return update;
            }));
        return update.WaitAsync(RequestTimeout);
    }

    /// <summary>Returns whether the condition became true before the deadline.</summary>
    public static async Task<bool> WaitUntil(Func<bool> condition, CancellationToken deadline)
    {
        while (!condition())
        {
            if (deadline.IsCancellationRequested)
                return false;
            await Task.Delay(PollInterval, CancellationToken.None);
        }

        return true;
    }
}
