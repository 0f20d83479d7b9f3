using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>
/// A host's part in <see cref="RotateAuthorityCommand"/>. The first certificate in <c>ca.pem</c> is the CA that signs,
/// and the host trusts all of them. The files are valid after each write.
/// </summary>
internal sealed class AuthorityRotation(EnrolmentService enrolment)
{
    private EnrolmentStore Store => enrolment.Store;

    /// <summary>Performs one step for the registry host, and returns this host's signing request.</summary>
    public Result<PeerResponse> Apply(RotationStep step)
    {
        try
        {
            using var next = X509Certificate2.CreateFromPem(step.Authority);
            using var key = Store.LoadOrCreateKey();
            return enrolment.Update(() => Apply(step, next)) is { } refusal
                ? refusal
                : new PeerResponse(HostCertificates.CreateRequest(key));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return new Refusal(RefusalCodes.RequestInvalid, $"invalid step of a CA rotation: {e.Message}");
        }
    }

    private void Apply(RotationStep step, X509Certificate2 next)
    {
        var others = Store.LoadAuthorities().Where(a => !a.Equals(next)).ToList();
        switch (step)
        {
            case { Certificate: { } certificate }:
                X509Certificate2.CreateFromPem(certificate, File.ReadAllText(Store.KeyPath)).Dispose();
                Store.Write(Store.CertificatePath, certificate);
                File.Delete(Store.AuthorityKeyPath);
                Store.Save(enrolment.Record with { KeyHolders = [] });
                Trust([next, .. others]);
                break;
            case { IsLast: true }:
                var retired = (enrolment.Record.RetiredAuthorities ?? []).Union(others.Select(JoinToken.GetPin));
                Store.Save(enrolment.Record with { RetiredAuthorities = [.. retired] });
                Trust([next]);
                enrolment.Log.Info("now trusting only the CA {Subject}", next.Subject);
                break;
            default:
                Trust([.. others, next]);
                break;
        }
    }

    private void Trust(List<X509Certificate2> authorities) =>
        Store.Write(Store.AuthorityPath, string.Join('\n', authorities.Select(a => a.ExportCertificatePem())));
}

/// <summary>Makes a host trust a new CA, then use a certificate from it, and finally trust no other.</summary>
/// <param name="Authority">The new CA's certificate in PEM format.</param>
/// <param name="Certificate">The host's new certificate in the second step, and otherwise null.</param>
internal sealed record RotationStep(string Authority, string? Certificate = null, bool IsLast = false);
