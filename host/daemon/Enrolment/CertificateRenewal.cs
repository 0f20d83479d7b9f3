using System.Diagnostics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Runtime.Clustering.Connection;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// Renews this host's certificate when a third of its lifetime has passed, or when other machines need to verify its
/// web listener at an address that the certificate lacks.
/// </summary>
internal sealed class CertificateRenewal(EnrolmentService enrolment)
{
    /// <summary>The registry may not know a new address yet, and must not be asked continuously.</summary>
    private static readonly TimeSpan AddressRetryInterval = TimeSpan.FromSeconds(30);

    private (IPAddress? Address, long At) _lastRenewal;

    /// <returns>A condition if the certificate has expired and cannot be renewed.</returns>
    public async Task<Result<TaskReport>> Check(CancellationToken cancel)
    {
        if (enrolment.Settings.Enrolment is not { Name: var name })
            return TaskReport.Healthy;
        if (
            enrolment.Daemon.Credentials is { Authorities: [var trusted, ..] } inUse
            && !IsDue(inUse.Certificate, trusted)
        )
        {
            return TaskReport.Healthy;
        }

        var store = enrolment.Store;
        using var certificate = store.LoadCertificate();
        using var authority = store.LoadAuthority();
        if (!IsDue(certificate, authority))
            return TaskReport.Healthy;
        var isExpired = enrolment.Now > certificate.NotAfter;
        if (isExpired && !store.HasAuthorityKey)
        {
            return new TaskReport(
                HealthCondition.Error(
                    Runtime.Health.HealthCodes.CertificateRenewal,
                    $"this host's certificate expired at {certificate.NotAfter.ToUniversalTime():u}",
                    $"If the clock is correct, run 'ipvlanctl cluster token create --replace {name}' on another host, "
                        + "then run the printed command here."
                )
            );
        }

        // A host with an invalid certificate cannot reach the registry, so it signs its own if it has the CA key.
        var isLocal = store.HasAuthorityKey && (isExpired || enrolment.Now < certificate.NotBefore);
        if (!isLocal && enrolment.Models.Registration.Current.IsPending)
            return TaskReport.Healthy;
        var renewed = await Issue(name, isLocal, cancel);
        if (
            (renewed.Refusal ?? enrolment.Update(() => store.Write(store.CertificatePath, renewed.Value))) is
            { } failure
        )
        {
            return failure;
        }

        _lastRenewal = (enrolment.Settings.Bind, Stopwatch.GetTimestamp());
        if (isLocal)
            enrolment.Daemon.Node.System.EventStream.Publish(new CredentialsRenewed());
        enrolment.Log.Info("renewed this host's certificate");
        return TaskReport.Healthy;
    }

    private bool IsDue(X509Certificate2 certificate, X509Certificate2 authority)
    {
        var (settings, models) = (enrolment.Settings, enrolment.Models);
        var wasAsked =
            settings.Bind.Equals(_lastRenewal.Address)
            && Stopwatch.GetElapsedTime(_lastRenewal.At) < AddressRetryInterval;
        return HostCertificates.IsRenewalDue(certificate, authority, enrolment.Now)
            || (
                !IPAddress.IsLoopback(settings.Web.Address)
                && !wasAsked
                && models.Registration.Current is { IsPending: false, Refusal: null }
                && !certificate.MatchesHostname($"{settings.Bind}", allowWildcards: false, allowCommonName: false)
            );
    }

    private async Task<Result<string>> Issue(string name, bool isLocal, CancellationToken cancel)
    {
        using var key = enrolment.Store.LoadOrCreateKey();
        if (!isLocal)
        {
            var request = new PeerRequest(PeerRequest.Renew, SigningRequest: HostCertificates.CreateRequest(key)) { };
            return enrolment.Registry is { } registry
                ? (await enrolment.Send(registry, request, cancel)).Map(response => response.Pem)
                : EnrolmentService.RegistryUnreachable;
        }

        var loaded = await enrolment.AuthorityKey.Load(cancel);
        if (loaded.Refused is { } refused)
            return refused;
        using var authority = loaded.Value;
        return enrolment.Now > authority.NotBefore && enrolment.Now < authority.NotAfter
            ? HostCertificates.Issue(authority, new(key), name, enrolment.Now)
            : new Refusal(
                RefusalCodes.ClockSkew,
                "the cluster's CA is not valid at this host's current time. Check the clock."
            );
    }
}
