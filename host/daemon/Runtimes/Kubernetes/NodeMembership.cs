using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Collects the facts for <see cref="NodeLifecycle"/>, and carries out its steps.</summary>
internal sealed class NodeMembership(EnrolmentService enrolment, KubernetesApi api, RecordStore store)
{
    private const int MaxStepsPerRun = 10;

    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FormInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ShrinkTimeout = TimeSpan.FromSeconds(1);

    private readonly NodeEnrolment _enroller = new(enrolment, api);
    private long? _registryLostAt;
    private bool _hasFounded;
    private bool _hasSeenRegistry;

    /// <summary>The hosts whose Nodes the last query looked up.</summary>
    private ImmutableHashSet<Guid> _lookedUp = [];

    private ReadModels Models => enrolment.Models;

    public Job Job =>
        new(HealthCodes.KubernetesMembership, Run)
        {
            Interval = TimeSpan.FromSeconds(1),
            RetryDelay = TimeSpan.FromSeconds(1),
            MaxRetryDelay = TimeSpan.FromSeconds(10),
            ToleratedFailures = 1,
            DescribeFailure = e => HealthCondition.Warning(HealthCodes.KubernetesMembership, e.Message),
        };

    /// <summary>
    /// Suspends allocation unless the data was accepted for this Node before. It needs no API server, so a daemon that
    /// restarts during an outage keeps connecting pods.
    /// </summary>
    public void HoldUnlessAccepted()
    {
        var (settings, node) = (enrolment.Settings, api.Credentials.ReadIdentity().Node);
        if (settings.Enrolment is null || settings.Identity.KubernetesNode != node)
            Hold("it is contacting the Kubernetes API.");
    }

    private void Hold(string cause) =>
        enrolment.Node.Writers.Hold.Current = new(
            RefusalCodes.Fenced,
            $"address allocation is suspended until Node {enrolment.Node.HostName} has joined the cluster: {cause}"
        );

    private async Task Run(CancellationToken stop)
    {
        if (enrolment.Settings.IsUnresolvedCopy) // It would be admitted as the Node's replacement.
            return;
        try
        {
            if (store.Current is not null && IsIdle(await Observe(stop)))
                return;
            for (var steps = 0; steps < MaxStepsPerRun && await Query(stop) is { } facts; steps++)
            {
                if (!await Execute(facts, stop))
                    break;
            }
        }
        catch (Exception e) when (Models.Hold is not null && !stop.IsCancellationRequested)
        {
            Hold(e.Message);
            throw;
        }
    }

    /// <summary>Returns whether the cached record suffices, which spares the API server in steady state.</summary>
    private bool IsIdle(NodeLifecycle facts)
    {
        var isWatching = facts.IsResponsible && (facts.Suspects.Any() || !facts.Registered.IsSubsetOf(facts.Reachable));
        return facts.Decide() is null
            && facts.Suspects.All(h => _lookedUp.Contains(h.Id))
            && store.SinceRead < (isWatching ? WatchInterval : IdleInterval);
    }

    /// <summary>Returns the local facts, completed by the API server's. Any failed request ends the run.</summary>
    private async Task<NodeLifecycle?> Query(CancellationToken stop)
    {
        if (enrolment.Node.Ended.Task.IsCompleted)
            return null;
        await store.Read(stop);
        var facts = await Observe(stop);
        if (await api.FindNodeUid(facts.Name, stop) != facts.Node)
        {
            throw new KubernetesException(
                $"Node {facts.Name} was deleted after this pod got its token. If it has registered again, this clears "
                    + "within ten minutes, or when the pod is replaced."
            );
        }

        _lookedUp = [.. facts.Suspects.Select(h => h.Id)];
        foreach (var host in facts.Suspects.ToList())
        {
            if (await api.FindNodeUid(host.Name, stop) != host.Node)
                facts = facts with { DeletedNodes = facts.DeletedNodes.Add(host.Node) };
        }

        foreach (var peer in facts.IsUnrecorded ? enrolment.OtherHosts : [])
        {
            if (await api.FindNodeUid(peer.Name, stop) is not null)
                return facts with { HasPeerNode = true };
        }

        return facts;
    }

    /// <summary>Waits for any enrolment command, so that the facts never show one half done.</summary>
    private async Task<NodeLifecycle> Observe(CancellationToken stop) =>
        (await enrolment.RunExclusive(_ => Task.FromResult<Result<NodeLifecycle>>(Observe()), stop)).Value;

    private NodeLifecycle Observe()
    {
        var (settings, view, cluster) = (enrolment.Settings, enrolment.Node.View.Current, Models.Cluster.Current);
        var (pod, clock) = (api.Credentials.ReadIdentity(), enrolment.Node.Clock);
        _registryLostAt = cluster.Registry is null ? _registryLostAt ?? clock.GetTimestamp() : null;
        _hasSeenRegistry |= cluster.Registry is not null;
        return new(store.Current!, enrolment.Node.Host.Value, pod.Name, pod.Node)
        {
            RecordAge = store.SinceChange,
            Authority = settings.Enrolment is null ? null : enrolment.GetPin(),
            AcceptedNode = settings.Identity.KubernetesNode,
            HasFounded = _hasFounded,
            MayAllocate = Models.Hold is null,
            Address = enrolment.Self,
            HasContainers = view.Endpoints.Values.Any(e => e.Sandbox is { Path: not Sandbox.HostPath }),
            HasNetworks = !view.Networks.IsEmpty,
            Peers = [.. enrolment.OtherHosts.Select(h => h.Host.Value)],
            KnownAddresses = [.. enrolment.OtherHosts.Select(h => h.Address), .. settings.Seeds],
            Registered =
            [
                .. Models.Catalogue.Current.Hosts.Keys.Concat(Models.RecoveringHosts.Current).Select(h => h.Value),
            ],
            Reachable =
            [
                .. cluster
                    .Members.Where(m => m is { Reachable: true, Host: not null })
                    .Select(m => m.Host!.Value.Value),
            ],
            FailedContacts = _enroller.FailedContacts,
            Voters = [.. view.Host.Voters.Select(v => v.Value)],
            IsRegistryHere = cluster.IsRegistryHere,
            HasSeenRegistry = _hasSeenRegistry,
            IsConfirmed = enrolment.IsRegistered,
            RegistryOutage = _registryLostAt is { } since ? clock.GetElapsedTime(since) : null,
        };
    }

    /// <returns>Whether the next step can follow immediately.</returns>
    private async Task<bool> Execute(NodeLifecycle facts, CancellationToken stop)
    {
        switch (facts.Decide())
        {
            case LifecycleStep.Update update:
                if (!await store.TryReplace(update.Record, stop))
                    return false;
                enrolment.Log.Info("updated the ConfigMap {Name}: {Reason}", RecordStore.Name, update.Reason);
                return true;
            case LifecycleStep.Wait wait:
                Hold(wait.Cause);
                return false;
            case LifecycleStep.Found:
                _hasFounded = true;
                await Change(_enroller.Found, stop);
                return true;
            case LifecycleStep.Join join:
                await Change(deadline => _enroller.Join(facts.Record, join.Contacts, deadline), stop);
                return true;
            case LifecycleStep.Reconnect(var address):
                await Change(new JoinClusterCommand(enrolment, new(address, null)).Join, stop);
                return false;
            case LifecycleStep.Accept:
                Accept(facts.Node);
                return true;
            case LifecycleStep.End end:
                Hold("it is taking a new identity.");
                enrolment.Node.Ended.TrySetResult(end.Cause);
                return false;
            case LifecycleStep.Promote(var isAlone):
                await Promote(isAlone, stop);
                return true;
            case LifecycleStep.Forget forget:
                await Forget(forget.Hosts, facts.IsRegistryHere, stop);
                return false;
            default:
                return false;
        }
    }

    private void Accept(string node)
    {
        var settings = enrolment.Settings;
        if (
            settings.Identity.KubernetesNode != node
            && enrolment.Update(() => (settings.Identity with { KubernetesNode = node }).Save(settings.Data))
                is { } failure
        )
        {
            throw new InvalidOperationException(failure.Text);
        }

        enrolment.Node.Writers.Hold.Current = null;
    }

    /// <summary>Returns once the registry runs here. It recovers when the removed hosts are forgotten.</summary>
    private async Task Promote(bool isAlone, CancellationToken stop)
    {
        var promotion = enrolment.Daemon.Node.Ask(new PromoteHostCommand(), TimeSpan.FromMinutes(1), stop);

        // The promotion reconnects, and would then wait for the deleted hosts to reply.
        while (isAlone && !promotion.IsCompleted && !Models.Cluster.Current.IsRegistryHere)
        {
            var form = enrolment.Ask(new FormClusterCommand { IsLastNode = true });
            await Task.WhenAll(Task.WhenAny(form, promotion), Task.Delay(FormInterval, stop));
        }

        if (!await Models.WaitUntil(() => Models.Cluster.Current.IsRegistryHere, promotion.WaitAsync(stop)))
            Require(await promotion.WaitAsync(stop), "failed to take the registry over");
    }

    /// <param name="isRegistryHere">If not, the command only shrinks the quorum, and always reports a failure.</param>
    private async Task Forget(ImmutableArray<RecordedHost> hosts, bool isRegistryHere, CancellationToken stop)
    {
        var results = Task.WhenAll(hosts.Select(h => enrolment.Ask(new ForgetHostCommand($"{new HostId(h.Id)}"))));
        if (!isRegistryHere)
        {
            await Task.WhenAny(results, Task.Delay(ShrinkTimeout, stop));
            return;
        }

        // If this host loses its majority, the requests wait for a registry that only the next steps can restore.
        if (await Models.WaitUntil(() => !Models.Cluster.Current.IsRegistryHere, results.WaitAsync(stop)))
            return;
        foreach (var (host, result) in hosts.Zip(await results.WaitAsync(stop)))
            Require(result, $"failed to remove the host of the deleted Node {host.Name}");
    }

    private async Task Change(Func<CancellationToken, Task<Result<Done>>> change, CancellationToken stop) =>
        Require(await enrolment.RunExclusive(change, stop).WaitAsync(stop), "enrolment failed");

    private static void Require(Result result, string failure)
    {
        if (result.Refused is { } refused)
            throw new InvalidOperationException($"{failure}: {string.Join(' ', refused.Reasons.Select(r => r.Text))}");
    }
}
