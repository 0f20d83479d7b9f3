using IpvlanActors.Runtime.Clustering.Connection;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Renews this host's certificate when a third of its lifetime has passed.</summary>
internal sealed class CertificateRenewal(EnrolmentContext context, AuthorityKey authorityKey)
{
    /// <summary>Returns the problem if the certificate has expired and cannot be renewed, or null.</summary>
    public async Task<HealthCondition?> Check(CancellationToken cancel)
    {
        if (context.Settings.Enrolment is not { Name: var name })
            return null;
        if (context.Daemon.Credentials?.Certificate is { } inUse && !HostCertificates.IsRenewalDue(inUse, context.Now))
            return null;

        var store = context.Store;
        using var certificate = store.LoadCertificate();
        if (!HostCertificates.IsRenewalDue(certificate, context.Now))
            return null;
        var isExpired = context.Now > certificate.NotAfter;
        if (isExpired && !store.HasAuthorityKey)
        {
            return HealthCondition.Error(
                Runtime.Health.HealthCodes.CertificateRenewal,
                $"this host's certificate expired at {certificate.NotAfter.ToUniversalTime():u}",
                $"If the clock is correct, run 'ipvlanctl cluster token create --replace {name}' on another host, "
                    + "then run the printed command here."
            );
        }

        // A host with an invalid certificate cannot reach the registry, so it signs its own if it has the CA key.
        var isLocal = store.HasAuthorityKey && (isExpired || context.Now < certificate.NotBefore);
        if (!isLocal && context.Models.Registration.Current.IsPending)
            return null;
        var renewed = await Issue(name, isLocal, cancel);
        context.Update(() => store.Write(store.CertificatePath, renewed));
        if (isLocal)
            context.Daemon.Node.System.EventStream.Publish(new CredentialsRenewed());
        context.Log.Info("renewed this host's certificate");
        return null;
    }

    private async Task<string> Issue(string name, bool isLocal, CancellationToken cancel)
    {
        using var key = context.Store.LoadOrCreateKey();
        if (!isLocal)
        {
            var request = new PeerRequest(PeerRequest.Renew, SigningRequest: HostCertificates.CreateRequest(key));
            return (await context.Send(context.RequireRegistry(), request, cancel)).Pem;
        }

        using var authority = await authorityKey.Load(cancel);
        return context.Now > authority.NotBefore && context.Now < authority.NotAfter
            ? HostCertificates.Issue(authority, new(key), name, context.Now)
            : throw new EnrolmentException(
                RefusalCodes.ClockSkew,
                "the cluster's CA is not valid at this host's current time. Check the clock."
            );
    }
}
