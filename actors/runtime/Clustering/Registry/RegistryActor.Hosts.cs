using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

// Hosts: registration, removal, enrolment and revocation.
internal sealed partial class RegistryActor
{
    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Handles the registration that a host sends on connecting. Members repeat it.</summary>
    private void Register(RegisterHostRequest request, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        if (CheckCertificate(request, replyTo.Path.Address) is { } refusal)
        {
            _rejectedHosts.Add(host);
            replyTo.Tell(new RegistryRefused(refusal));
            return;
        }

        if (hosts.FindDuplicate(host, replyTo.Path.Address, request.MustConfirm) is { } other)
        {
            replyTo.Tell(new RegistryRefused(DuplicateHostId(request, other)));
            return;
        }

        var processes = PendingState.Instances.GetValueOrDefault(host);
        if (processes.IsCopy(request.InstanceId))
        {
            replyTo.Tell(RefuseCopy(request));
            return;
        }

        var recorded = PendingState.GetIncarnation(host);
        var isStale =
            recorded > request.Incarnation
            || (recorded == request.Incarnation && processes.Current != request.InstanceId);
        var (laterIncarnation, isKnown) = (isStale ? recorded : 0, PendingState.Hosts.ContainsKey(host));
        if (isKnown && !IsAwaitingReport(host)) // otherwise the host's version may be from another cluster
            CheckVersion(request);
        var hasHistory =
            (!isKnown && request.SeenVersion > 0)
            || (request.Cluster != default && request.Cluster != PendingState.Cluster);
        Decide(
            new RegisterHost(request.Stamp, request.Name, request.Incarnation)
            {
                Machine = request.Machine,
                InstanceId = request.InstanceId,
            },
            PersistCallback.OnSuccess(replyTo, () =>
                OnRegistered(request, laterIncarnation, request.NeedsMerge || hasHistory, replyTo)
            )
        );
    }

    private Refusal? CheckCertificate(RegisterHostRequest request, Address address) =>
        hosts.GetCertificate(address) is not { } certificate ? null
        : !certificate.IsOfHost(request.Name) ? NameMismatch(request, address, certificate)
        : EnrolmentRules.CheckKey(PendingState, request.Stamp.Host, certificate.KeyHash);

    private bool IsRetired(HostId host) =>
        PendingState.Tombstones.IsRetired(host) && !PendingState.Hosts.ContainsKey(host) && host != node.Host;

    private RegistryRefused RefuseRetired(HostId host)
    {
        _rejectedHosts.Add(host);
        return Refuse(
            RefusalCodes.Fenced,
            $"host {host} was removed from the cluster and cannot return under that ID. If this persists, stop "
                + "ipvland on that host, move its data directory away and add it to the cluster again."
        );
    }

    /// <summary>Does not fence the host, so that its running containers keep their routes.</summary>
    private RegistryRefused RefuseOutdated(Peer peer)
    {
        _rejectedHosts.Add(peer.Host!.Value);
        return Refuse(
            RefusalCodes.ConfigurationInvalid,
            $"{HostVersions.DescribeOutdated(peer.Address.HostPort(), peer.Version)}. {HostVersions.Advice}"
        );
    }

    /// <summary>Retires the host whose name a new machine has taken with a replacement token.</summary>
    /// <returns>Whether the host replaces another.</returns>
    private bool RetireReplaced(RegisterHostRequest request)
    {
        var host = request.Stamp.Host;
        if (EnrolmentRules.GetReplaced(PendingState, host, request.Name) is not { } replaced || replaced == node.Host)
            return false;
        if (hosts.Find(replaced) is not null)
            RemoveHost(request.Stamp, replaced, ActorRefs.Nobody);
        else if (!PendingState.GetEarlierIdentities(host).Contains(replaced)) // The same machine inherits the blocks.
            ForgetLost(request.Stamp, replaced, ActorRefs.Nobody);
        return true;
    }

    /// <summary>
    /// Returns an error if the host is not registered. Such a host must not get address blocks, because an operator
    /// needs its registered name to free them later.
    /// </summary>
    private Refusal? CheckRegistered(HostId host)
    {
        if (PendingState.Hosts.ContainsKey(host))
            return null;
        return PendingState.Forgotten.Contains(host)
            ? new(
                RefusalCodes.Fenced,
                $"host {host} was removed from the cluster and has not registered again. It registers automatically "
                    + "after rejoining. Retry in a few seconds."
            )
            : new(
                RefusalCodes.NotReady,
                $"host {host} has not registered yet. Registration is automatic, so retry in a few seconds."
            );
    }

    /// <param name="laterIncarnation">
    /// How many times the host has started according to the registry. 0 unless the host's own journal is outdated.
    /// </param>
    private void OnRegistered(RegisterHostRequest request, long laterIncarnation, bool needsMerge, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        var replaces = RetireReplaced(request);
        var isSuccessor = laterIncarnation == 0 && State.GetEarlierIdentities(host).Any(h => hosts.Find(h) is null);
        if (!PendingState.IsInRecovery && (needsMerge || isSuccessor || IsAwaitingReport(host)))
            MergeHostReport(host, Confirm);
        else if (replaces) // The empty command waits for the retirement, so that the reply's version includes it.
            Decide(new ApplyRegistryMerge(node.Now(), PendingState, []), PersistCallback.OnSuccess(replyTo, Confirm));
        else
            Confirm();

        void Confirm() => ConfirmRegistration(request, laterIncarnation, replyTo);
    }

    private void ConfirmRegistration(RegisterHostRequest request, long laterIncarnation, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        if (PendingState.IsInRecovery)
        {
            replyTo.Tell(RefuseDuringRecovery());
        }
        else
        {
            // A recovery records no instance ID, so the host's own start count appears as taken.
            var mayBeSameProcess =
                laterIncarnation == request.Incarnation && State.Instances.GetValueOrDefault(host).Current == default;
            if (laterIncarnation == 0 || mayBeSameProcess)
                hosts.DownUnreachable(host, replyTo.Path.Address);
            Publish();
            var known = new HostKnown(host, Version, laterIncarnation, node.Clock.GetUtcNow())
            {
                Cluster = State.Cluster,
                Term = State.Term,
            };
            if (hosts.StoreMembers(host, replyTo.Path.Address, BuildCatalogue) is { } storing)
            {
                storing.PipeTo(
                    replyTo,
                    success: stored => stored.Refusal is { } failure ? RegistryRefused.From(failure) : known,
                    failure: _ => RegistryRefused.From(FailureReplies.Interrupted)
                );
            }
            else
            {
                replyTo.Tell(known);
            }
        }

        RequestReportIfNeeded(host);
    }

    private static Refusal NameMismatch(RegisterHostRequest request, Address address, PeerCertificate certificate) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on the host at {address.HostPort()}: its name is {request.Name}, but its "
                + $"certificate was issued to {certificate.Name}. Create a certificate for {request.Name} with "
                + $"'ipvland certs' and install it, or set ipvland.host.name = {certificate.Name} on that host."
        );

    private static RegistryRefused RefuseCopy(RegisterHostRequest request) =>
        Refuse(
            RefusalCodes.Fenced,
            $"address allocation is disabled on {request.Name}: another running machine has the same host ID, and was "
                + "registered first. Give this copy its own IP address, host name and data directory."
        ) with
        {
            IsCopy = true,
        };

    private static Refusal DuplicateHostId(RegisterHostRequest request, Address other) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on {request.Name}: its data directory was copied from the host at "
                + $"{other.HostPort()}, so both have host ID {request.Stamp.Host}. A copy takes a new identity once it "
                + "reaches that host. If this host replaces that machine, confirm with "
                + $"'ipvlanctl cluster forget {request.Name}', which removes only the former address."
        );

    private void Forget(ForgetHostRequest request, IActorRef replyTo)
    {
        var host = request.Host;
        if (!PendingState.Hosts.ContainsKey(host) && !PendingState.Forgotten.Contains(host))
        {
            replyTo.Tell(
                Refuse(
                    RefusalCodes.HostUnknown,
                    $"host {host} not found in the registry. Run 'ipvlanctl cluster status' to list the hosts."
                )
            );
        }
        else if (hosts.Find(host) is null)
        {
            ForgetLost(request.Stamp, host, replyTo);
        }
        else if (hosts.DownUnreachable(host)) // the host moved to another address and keeps its blocks
        {
            replyTo.Tell(new HostGone(host));
        }
        else
        {
            replyTo.Tell(
                Refuse(
                    RefusalCodes.HostAlive,
                    $"cannot forget host {host} because it is a reachable cluster member. Run "
                        + "'ipvlanctl cluster leave' on that host, or stop it first. If it has just failed, retry in "
                        + "15 seconds."
                )
            );
        }
    }

    /// <summary>
    /// Removes a host that leaves or that an operator forgets. The removal is journaled first, then each network
    /// reclaims the host's blocks.
    /// </summary>
    private void RemoveHost(Stamp stamp, HostId host, IActorRef replyTo) =>
        Decide(new ForgetHost(stamp, host), PersistCallback.OnSuccess(replyTo, () =>
            {
                node.CrashPoint("host-forget.journaled");
                Log.Warning(
                    "removed host {Host} from the cluster at the request of host {Asker}. Releasing its address blocks",
                    host,
                    stamp.Host
                );
                if (stamp.Host != host)
                    hosts.DownUnreachable(host);
                Publish();
                MergeAgain(() => ReclaimBlocks(stamp, host).PipeTo(replyTo, Self));
            }));

    /// <summary>Resumes the host removals that a restart interrupted.</summary>
    private void ResumeRemovals()
    {
        foreach (var host in State.Forgotten)
        {
            foreach (var network in _reported.OwnedBy(host))
                GetNetworkActor(network).Tell(new ReclaimHostBlocks(node.Now(), host));
        }
    }

    /// <summary>
    /// Removes an unreachable host. The machine may have lost its data directory and rejoined under a new host ID, with
    /// its containers still running. In that case, the registry first imports the state that the new host reports.
    /// </summary>
    private void ForgetLost(Stamp stamp, HostId host, IActorRef replyTo)
    {
        if (PendingState.GetSuccessors(host).Where(h => hosts.Find(h) is not null).ToList() is not [var successor])
        {
            RemoveHost(stamp, host, replyTo);
            return;
        }

        _declaredLost.Add(host);
        MergeHostReport(successor, () =>
            replyTo.Tell(State.Hosts.ContainsKey(host) ? RefuseDuringRecovery() : new HostGone(host))
        );
    }

    private async Task<IClusterMessage> ReclaimBlocks(Stamp stamp, HostId host)
    {
        var (reclaim, code) = (new ReclaimHostBlocks(stamp, host), RefusalCodes.NotReady);
        try
        {
            var replies = await Task.WhenAll(
                _reported.Ids.Select(n => GetNetworkActor(n).Request(reclaim, NetworkTimeout))
            );
            if (replies.All(r => r.Refusal is null))
                return new HostGone(host);
            if (
                replies.Any(r =>
                    r.Refusal is { } f && (f.Code == RefusalCodes.OutcomeUnknown || FailureReplies.IsNotStarted(f))
                )
            )
            {
                code = RefusalCodes.OutcomeUnknown; // The host resends the request to the next registry.
            }
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            // Reported below.
        }

        return Refuse(
            code,
            $"host {host} was removed from the cluster, but some of its address blocks have not been released yet. "
                + "Retry the command."
        );
    }

    private void ChangeAccess(ChangeAccessRequest request, IActorRef replyTo)
    {
        if (request.IsRevoked && CheckRevocable(request.Holder) is { } refusal)
        {
            replyTo.Tell(new RegistryRefused(refusal));
            return;
        }

        PublishAndReply(
            request.IsRevoked
                ? new RevokeAccess(request.Stamp, request.Holder)
                : new AllowAccess(request.Stamp, request.Holder),
            replyTo,
            () => new AccessChanged(Version)
        );
    }

    /// <summary>Handles a request even during recovery, which may be waiting for a host to enrol again.</summary>
    private void HandleEnrolment(IEnrolmentRequest request, IActorRef replyTo)
    {
        // Only the registry's clock decides when a token expires.
        var stamp = new Stamp(node.Clock.GetUtcNow(), request.Stamp.Host)
        {
            Asker = request.Stamp.Asker,
            RequestId = request.Stamp.RequestId,
        };
        RegistryCommand? command = request switch
        {
            CreateJoinTokenRequest r => new CreateJoinToken(stamp, r.Hash, TimeSpan.FromSeconds(r.Seconds), r.Replaces),
            RevokeJoinTokenRequest r => new RevokeJoinToken(stamp, r.TokenId),
            EnrolHostRequest r => new EnrolHost(stamp, r.Name, r.KeyHash, r.TokenHash)
            {
                NewHost = r.NewHost,
                Reachable = [.. State.Hosts.Where(h => hosts.IsRunning(h.Key)).Select(h => h.Value.Name)],
                Published = node.ReadModels.Catalogue.Current,
            },
            _ => null,
        };
        if (command is null)
            replyTo.Tell(ListTokens());
        else
            PublishAndReply(command, replyTo, ListTokens);

        JoinTokenList ListTokens() => new(State.Enrolment.GetValidTokens(stamp.At));
    }

    /// <summary>Refuses a revocation that could not be undone.</summary>
    private Refusal? CheckRevocable(string holder)
    {
        if (
            HostNames.Match(holder, node.HostName)
            || (hosts.GetCertificate(node.Host) is { } own && Revocations.Covers(holder, own))
        )
        {
            return Revocations.RefuseRegistryHost(holder, node.HostName);
        }

        var voters = node.View.Current.Host.Voters;
        var remaining = voters.Count(v => hosts.Find(v) is not null && !IsHolder(v));
        if (voters.Any(IsHolder) && 2 * remaining <= voters.Length)
        {
            return new(
                RefusalCodes.NotReady,
                $"cannot revoke {holder} yet: it is a voter, and the registry would lose its majority. Check the "
                    + "voters with 'ipvlanctl cluster status'. Start or forget the missing one, then retry."
            );
        }

        return null;

        bool IsHolder(HostId host) =>
            (State.Hosts.TryGetValue(host, out var known) && HostNames.Match(holder, known.Name))
            || (hosts.GetCertificate(host) is { } certificate && Revocations.Covers(holder, certificate));
    }

    private void PublishAndReply(RegistryCommand command, IActorRef replyTo, Func<IClusterMessage> createReply) =>
        Decide(command, PublishAndReply(replyTo, createReply));

    private Action<Refusal?> PublishAndReply(IActorRef replyTo, Func<IClusterMessage> createReply) =>
        PersistCallback.OnSuccess(replyTo, () =>
        {
            Publish();
            replyTo.Tell(createReply());
        });
}
