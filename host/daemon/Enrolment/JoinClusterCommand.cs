using System.Net;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Obtains a certificate and joins a cluster. A failure returns the host to standalone operation, unless its journal
/// has already recorded the new cluster.
/// </summary>
internal sealed record JoinClusterCommand(EnrolmentService Enrolment, JoinClusterRequest Request)
    : AdminCommand<Done>(CommandQueue.None)
{
    /// <summary>How long to wait for the cluster before checking whether it can connect to this host.</summary>
    private static readonly TimeSpan DiagnosisDelay = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan MergeRetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RollbackTimeout = TimeSpan.FromSeconds(8);

    private static readonly Refusal Retired = Restarting("this host was removed from the cluster.");

    private EnrolmentStore Store => Enrolment.Store;

    /// <summary>Returns null, because the parsers limit each value.</summary>
    public override Refusal? CheckLimits() => null;

    public override Task<Result<Done>> Handle(CommandContext context) =>
        Enrolment.RunExclusive(Join, context.Cancellation);

    /// <summary>Omits the token, to keep it out of logs.</summary>
    public override string ToString() => nameof(JoinClusterCommand);

    /// <summary>Must run within <see cref="EnrolmentService.RunExclusive"/>.</summary>
    public async Task<Result<Done>> Join(CancellationToken deadline)
    {
        var contact = EnrolmentChecks.CheckSettings(Enrolment) ?? EnrolmentChecks.ParseContact(Request.Address ?? "");
        var previous = Enrolment.Settings.Enrolment;
        var hasCertificate = HostCredentials.TryLoad(Enrolment.Settings.Tls) is not null;
        var parsed = hasCertificate && Request.Token is null ? null : JoinToken.Parse(Request.Token);
        if ((contact.Refused ?? parsed?.Refused) is { } invalid)
            return invalid;
        var token = parsed?.Value;
        if (previous is not null && token is not null && token.Pin != Enrolment.GetPin())
        {
            return new Refusal(
                RefusalCodes.AlreadyMember,
                "this host belongs to another cluster than the token. To move only this host, run 'ipvlanctl cluster "
                    + "leave' first. To move all hosts, run 'ipvlanctl cluster merge' with this address and token."
            );
        }

        if (hasCertificate && Enrolment.IsRegistered && Request.Advertise is null && token is not null)
            return await StoreMembership();

        Enrolment.Progress = $"contacting {Request.Address}";
        var client = new EnrolmentClient(Enrolment.Node, token?.Pin ?? Enrolment.GetPin());
        var greeted = await client.Greet(contact.Value, deadline);
        if (greeted.Refused is { } unreachable)
            return unreachable;
        var (greeting, source) = greeted.Value;
        if (greeting.Cluster != Enrolment.ClusterId && EnrolmentChecks.CheckAlone(Enrolment) is { } member)
            return member;
        var isKept = previous is not null && !new AddressFollower(Enrolment).IsAddressMissing;
        var address = EnrolmentChecks.ChooseAddress(
            Enrolment,
            Request.Advertise ?? (isKept ? previous!.Address : null),
            source
        );
        if (address.Refusal is { } unusable)
            return ExplainTranslation(unusable, greeting);
        var cluster = new ClusterContact(client, contact.Value, greeting, Enrolment.Node.Clock);
        var issued = hasCertificate
            ? null
            : await cluster.SendToRegistry(
                registry => RequestCertificate(client, registry, token!, deadline),
                deadline
            );
        if (issued?.Refusal is { Code: RefusalCodes.IdentityChanged } copy)
        {
            Enrolment.Node.Ended.TrySetResult(IdentityEnd.Copied);
            return Restarting(copy.Text);
        }

        if (issued?.Refused is { } denied)
            return denied;
        if (issued?.Value.IsRetired == true)
        {
            Enrolment.Node.Ended.TrySetResult(IdentityEnd.Retired);
            return Retired;
        }

        greeting = cluster.Greeting;
        if ((greeting.Registry ?? (contact.Value as IPEndPoint)?.ToString()) is not { } seed)
            return cluster.NoRegistry;
        var self = new IPEndPoint(IPAddress.Parse(address.Value.Address.ToString()), Enrolment.Settings.Port);
        var record = new EnrolmentRecord(
            Enrolment.Node.HostName,
            address.Value.Address.ToString(),
            address.Value.Interface,
            previous?.IsFounder ?? false,
            [.. cluster.Hosts.Prepend(seed).Except([$"{self}"]).Take(AddressFollower.MaxSeeds)],
            previous?.KeyHolders ?? []
        );

        Enrolment.Progress = $"joining the cluster as {record.Name} on {address.Value}";
        var joined = previous is null
            ? await JoinFromStandalone(record, issued!.Value.Pem, cluster, deadline)
            : await Rejoin(record, issued?.Value.Pem, greeting, deadline);

        // Copy the CA key now if needed, so that the cluster survives a loss right after the join.
        if (joined.Refused is null && await Enrolment.AuthorityKey.Fetch(deadline) is { } failure)
            Enrolment.Log.Info("will retry copying the CA key: {Cause}", failure.Text);
        return joined;
    }

    private static Refusal Restarting(string cause) =>
        new(
            RefusalCodes.IdentityChanged,
            $"{cause} It is taking a new identity. Join again with a token in a few seconds."
        );

    /// <summary>Adds the cause if the cluster sees this host at an address that it does not have.</summary>
    private Refusal ExplainTranslation(Refusal refusal, Greeting greeting) =>
        Ip.TryParse(greeting.Client, out var seen) && !seen.IsLoopback && !Enrolment.Models.OwnAddresses.Contains(seen)
            ? refusal with
            {
                Text =
                    $"{refusal.Text} This host is behind NAT: the cluster sees it as {seen}. Hosts must reach each "
                    + "other at their own addresses, so connect them with a VPN and join through that. See 'Hosts "
                    + "behind NAT' in the manual's cluster.md.",
            }
            : refusal;

    private async Task<Result<PeerResponse>> RequestCertificate(
        EnrolmentClient client,
        string registry,
        JoinToken token,
        CancellationToken deadline
    )
    {
        Enrolment.Progress = $"requesting a certificate from {registry}";
        return await client.Send(registry, Enrolment.CreateJoinRequest(token), deadline);
    }

    private async Task<Result<Done>> JoinFromStandalone(
        EnrolmentRecord record,
        string certificate,
        ClusterContact cluster,
        CancellationToken deadline
    )
    {
        var greeting = cluster.Greeting;
        Refused? refused;
        try
        {
            await Enrolment.Reconnect($"this host is joining the cluster at {greeting.Registry}.", () =>
            {
                Enrolment.Models.RevocationList.SetJoining(true);
                Store.Clear();
                Store.Write(Store.AuthorityPath, greeting.Authority);
                Store.Write(Store.CertificatePath, certificate);
                Store.Save(record);
            });
            refused = await WaitForAdmission(cluster, deadline);
        }
        finally
        {
            if (Enrolment.ClusterId != greeting.Cluster)
                await RollBack(greeting.Cluster);
        }

        return refused is not null && Enrolment.Settings.Enrolment is null
            ? refused
            : await WaitForRegistration(greeting.Cluster, deadline);
    }

    /// <summary>Gives an enrolled host a new certificate, address or seed.</summary>
    private async Task<Result<Done>> Rejoin(
        EnrolmentRecord record,
        string? certificate,
        Greeting greeting,
        CancellationToken deadline
    )
    {
        var isUnchanged = certificate is null && record.Address == Enrolment.Record.Address;
        if (isUnchanged && Enrolment.IsRegistered && Enrolment.Registry == greeting.Registry)
            return await StoreMembership();
        await Enrolment.Reconnect($"this host is rejoining the cluster at {Request.Address}.", () =>
        {
            if (certificate is not null)
                Store.Write(Store.CertificatePath, certificate);
            Store.Save(record);
        });
        return await WaitForRegistration(greeting.Cluster, deadline);
    }

    /// <summary>Waits until the journal records the new cluster, and fails early if the cause is known.</summary>
    private async Task<Refused?> WaitForAdmission(ClusterContact cluster, CancellationToken deadline)
    {
        var (greeting, conflicts) = (cluster.Greeting, Enrolment.Models.ClusterConflicts);
        if (!await Enrolment.Models.WaitUntil(HasContact, DiagnosisDelay))
        {
            var dialBack = new PeerRequest(PeerRequest.DialBack, Address: Enrolment.Self);
            if (
                await cluster.Refresh(deadline) is { } host
                && await Enrolment.Send(host, dialBack, deadline) is { Refusal: { } unreachable }
            )
            {
                return new(ExplainTranslation(unreachable, cluster.Greeting));
            }
        }

        while (await Enrolment.WaitUntil(HasContact, deadline) && !IsAdmitted() && !deadline.IsCancellationRequested)
        {
            Enrolment.Progress = "merging this host's networks";
            var merge = Enrolment.Ask(new MergeClusterCommand(cluster.Greeting.Registry));
            var retry = Task.WhenAll(merge, Task.Delay(MergeRetryInterval, CancellationToken.None));
            await Enrolment.Models.WaitUntil(IsAdmitted, retry.WaitAsync(deadline));
            var failure = merge.IsCompletedSuccessfully ? (await merge).Refused : null;
            if (failure?.Reasons[0].Code is RefusalCodes.MergeConflict or RefusalCodes.ConfigurationInvalid)
                return failure;
            if (!IsAdmitted())
                await cluster.Refresh(deadline);
        }

        var cause = conflicts.Current.FirstOrDefault()?.Text ?? Enrolment.ClusterProblem;
        return IsAdmitted()
            ? null
            : new(new Refusal(RefusalCodes.NotReady, $"joining timed out, so this host stays standalone: {cause}"));

        bool IsAdmitted() => Enrolment.ClusterId == greeting.Cluster;

        bool HasContact() => IsAdmitted() || !conflicts.Current.IsEmpty;
    }

    private async Task RollBack(Guid cluster)
    {
        Enrolment.Progress = "returning to standalone operation";
        await Enrolment.Reconnect("this host failed to join and is returning to standalone operation.", () =>
        {
            // The host may have been admitted while the connection was closing.
            if (Enrolment.ClusterId == cluster)
                return;
            Store.Clear();
            Enrolment.Models.RevocationList.SetJoining(false);
        });
        await Enrolment.Models.WaitUntil(() => Enrolment.IsRegistered, RollbackTimeout);
    }

    private async Task<Result<Done>> WaitForRegistration(Guid cluster, CancellationToken deadline)
    {
        Enrolment.Progress = "waiting for the cluster's networks";
        return await Enrolment.WaitUntil(IsReady, deadline) ? await StoreMembership()
            : Enrolment.Node.Ended.Task.IsCompleted ? Retired
            : new Refusal(
                RefusalCodes.OutcomeUnknown,
                $"this host has enrolled, but is not ready yet: {Enrolment.ClusterProblem} It keeps trying. Check "
                    + "'ipvlanctl status'; it is safe to retry."
            );

        bool IsReady() =>
            Enrolment.ClusterId == cluster
            && Enrolment.IsRegistered
            && Enrolment.Models is { IsFenced: false, ClusterConflicts.Current.IsEmpty: true };
    }

    private Task<Result<Done>> StoreMembership() => Enrolment.Ask(new StoreMembershipCommand());
}
