using System.Net;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>
/// Obtains a certificate and joins a cluster. A failure returns the host to standalone operation, unless its journal
/// has already recorded the new cluster.
/// </summary>
internal sealed class JoinHandler(EnrolmentContext context, AuthorityKey authorityKey)
{
    /// <summary>How long to wait for the cluster before checking whether it can connect to this host.</summary>
    private static readonly TimeSpan DiagnosisDelay = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan MergeRetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RollbackTimeout = TimeSpan.FromSeconds(8);

    private EnrolmentStore Store => context.Store;

    public async Task Handle(JoinClusterRequest request, CancellationToken deadline)
    {
        EnrolmentChecks.CheckSettings(context);
        var contact = EnrolmentChecks.ParseContact(request.Address ?? "");
        var previous = context.Settings.Enrolment;
        var hasCertificate = HostCredentials.TryLoad(context.Settings.Tls) is not null;
        var token = hasCertificate && request.Token is null ? null : JoinToken.Parse(request.Token);
        if (previous is not null && token is not null && token.Pin != context.GetPin())
        {
            throw new EnrolmentException(
                RefusalCodes.AlreadyMember,
                "this host belongs to another cluster than the token. Run 'ipvlanctl cluster leave' first."
            );
        }

        if (hasCertificate && context.IsRegistered && request.Advertise is null && token is not null)
            return;

        context.Progress = $"contacting {request.Address}";
        var client = new EnrolmentClient(context.Node, token?.Pin ?? context.GetPin());
        var (greeting, source) = await client.Greet(contact, deadline);
        if (greeting.Cluster != context.ClusterId)
            EnrolmentChecks.CheckAlone(context);
        var isKept = previous is not null && !new AddressFollower(context).IsAddressMissing;
        var address = EnrolmentChecks.ChooseAddress(
            context,
            request.Advertise ?? (isKept ? previous!.Address : null),
            source
        );
        var seed = greeting.Registry
            ?? (hasCertificate && contact is IPEndPoint ? $"{contact}" : throw NoRegistry(request.Address));
        var certificate = hasCertificate ? null : await RequestCertificate(client, seed, token!, deadline);
        var record = new EnrolmentRecord(
            context.Node.HostName,
            address.Address.ToString(),
            address.Interface,
            previous?.IsFounder ?? false,
            [seed],
            previous?.KeyHolders ?? []
        );

        context.Progress = $"joining the cluster as {record.Name} on {address}";
        if (previous is null)
            await JoinFromStandalone(record, certificate!, greeting, deadline);
        else
            await Rejoin(record, certificate, greeting, deadline);
        await OfferStandby(deadline);
    }

    private async Task<string> RequestCertificate(
        EnrolmentClient client,
        string registry,
        JoinToken token,
        CancellationToken deadline
    )
    {
        context.Progress = $"requesting a certificate from {registry}";
        using var key = Store.LoadOrCreateKey();
        var request = new PeerRequest(
            PeerRequest.Join,
            context.Node.HostName,
            token.Secret,
            HostCertificates.CreateRequest(key)
        );
        return (await client.Send(registry, request, deadline)).Pem;
    }

    private async Task JoinFromStandalone(
        EnrolmentRecord record,
        string certificate,
        Greeting greeting,
        CancellationToken deadline
    )
    {
        try
        {
            await context.Reconnect($"this host is joining the cluster at {greeting.Registry}.", () =>
            {
                context.Models.RevocationList.SetJoining(true);
                Store.Clear();
                Store.Write(Store.AuthorityPath, greeting.Authority);
                Store.Write(Store.CertificatePath, certificate);
                Store.Save(record);
            });
            await WaitForAdmission(greeting, deadline);
        }
        catch
        {
            if (context.ClusterId != greeting.Cluster)
                await RollBack(greeting.Cluster);
            if (context.Settings.Enrolment is null)
                throw;
        }

        await WaitForRegistration(greeting.Cluster, deadline);
    }

    /// <summary>Gives an enrolled host a new certificate, address or seed.</summary>
    private async Task Rejoin(
        EnrolmentRecord record,
        string? certificate,
        Greeting greeting,
        CancellationToken deadline
    )
    {
        var isUnchanged = certificate is null && record.Address == context.RequireRecord().Address;
        if (isUnchanged && context.IsRegistered && context.Registry == greeting.Registry)
            return;
        await context.Reconnect($"this host is rejoining the cluster at {record.Peers[0]}.", () =>
        {
            if (certificate is not null)
                Store.Write(Store.CertificatePath, certificate);
            Store.Save(record);
        });
        await WaitForRegistration(greeting.Cluster, deadline);
    }

    /// <summary>Waits until the journal records the new cluster, and fails early if the cause is known.</summary>
    private async Task WaitForAdmission(Greeting greeting, CancellationToken deadline)
    {
        var (registry, conflicts) = (greeting.Registry!, context.Models.ClusterConflicts);
        using var quiet = new CancellationTokenSource(DiagnosisDelay);
        if (!await EnrolmentContext.WaitUntil(HasContact, quiet.Token))
            await context.Send(registry, new(PeerRequest.DialBack, Address: context.Self), deadline);

        while (
            await EnrolmentContext.WaitUntil(HasContact, deadline) && !IsAdmitted() && !deadline.IsCancellationRequested
        )
        {
            context.Progress = "merging this host's networks";
            var merge = context.Ask(new MergeClusterCommand(registry));
            var pause = Task.Delay(MergeRetryInterval, CancellationToken.None);
            await EnrolmentContext.WaitUntil(() => IsAdmitted() || (merge.IsCompleted && pause.IsCompleted), deadline);
            var failure = merge.Exception?.InnerException as EnrolmentException;
            if (failure?.Code is RefusalCodes.MergeConflict or RefusalCodes.ConfigurationInvalid)
                await merge;
        }

        if (!IsAdmitted())
        {
            throw new EnrolmentException(
                RefusalCodes.NotReady,
                "joining timed out, so this host stays standalone: "
                    + (conflicts.Current.FirstOrDefault()?.Text ?? context.ClusterProblem)
            );
        }

        bool IsAdmitted() => context.ClusterId == greeting.Cluster;

        bool HasContact() => IsAdmitted() || !conflicts.Current.IsEmpty;
    }

    private async Task RollBack(Guid cluster)
    {
        context.Progress = "returning to standalone operation";
        await context.Reconnect("this host failed to join and is returning to standalone operation.", () =>
        {
            // The host may have been admitted while the connection was closing.
            if (context.ClusterId == cluster)
                return;
            Store.Clear();
            context.Models.RevocationList.SetJoining(false);
        });
        using var timeout = new CancellationTokenSource(RollbackTimeout);
        await EnrolmentContext.WaitUntil(() => context.IsRegistered, timeout.Token);
    }

    private async Task WaitForRegistration(Guid cluster, CancellationToken deadline)
    {
        context.Progress = "waiting for the cluster's networks";
        if (!await EnrolmentContext.WaitUntil(IsReady, deadline))
        {
            throw new EnrolmentException(
                RefusalCodes.OutcomeUnknown,
                $"this host has enrolled, but is not ready yet: {context.ClusterProblem} It keeps trying. Check "
                    + "'ipvlanctl status'; it is safe to retry."
            );
        }

        bool IsReady() =>
            context.ClusterId == cluster
            && context.IsRegistered
            && context.Models is { IsFenced: false, ClusterConflicts.Current.IsEmpty: true };
    }

    /// <summary>Copies the CA key now if needed, so that the cluster survives a loss right after the join.</summary>
    private async Task OfferStandby(CancellationToken deadline)
    {
        try
        {
            await authorityKey.Fetch(deadline);
        }
        catch (EnrolmentException e)
        {
            context.Log.Info("will retry the check for a standby copy of the CA key: {Cause}", e.Message);
        }
    }

    private static EnrolmentException NoRegistry(string? contact) =>
        new(
            RefusalCodes.RegistryUnreachable,
            $"{contact} cannot reach its cluster's registry. Run 'ipvlanctl cluster status' there, and retry when "
                + "the registry is running."
        );
}
