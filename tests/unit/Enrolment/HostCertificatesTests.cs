using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Enrolment;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

public class HostCertificatesTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    [Fact]
    public void Cluster_founded_by_a_clock_that_was_ahead_accepts_only_its_own_certificates_after_the_correction()
    {
        using var authority = HostCertificates.CreateAuthority(Now.AddDays(200));
        using var other = HostCertificates.CreateAuthority(Now.AddDays(200));
        using var own = Issue(authority, Now.AddDays(200));
        using var foreign = Issue(other, Now.AddDays(200));
        var credentials = new MeshCredentials(own, [authority]);

        Assert.Null(credentials.Judge(own));
        Assert.Contains("must use the same CA", credentials.Judge(foreign), StringComparison.Ordinal);
    }

    [Fact]
    public void Expired_certificate_is_rejected_despite_its_early_start()
    {
        using var authority = HostCertificates.CreateAuthority(Now.AddDays(-400));
        using var expired = Issue(authority, Now.AddDays(-366));

        Assert.Contains(
            "has expired",
            new MeshCredentials(expired, [authority]).Judge(expired),
            StringComparison.Ordinal
        );
        Assert.True(HostCertificates.IsRenewalDue(expired, authority, Now));
    }

    [Fact]
    public void Certificate_that_ends_with_its_CA_is_not_renewed_until_it_has_expired()
    {
        using var authority = HostCertificates.CreateAuthority(Now);
        DateTimeOffset end = authority.NotAfter;
        using var last = Issue(authority, end.AddDays(-100));

        Assert.False(HostCertificates.IsRenewalDue(last, authority, end.AddDays(-1)));
        Assert.True(HostCertificates.IsRenewalDue(last, authority, end.AddDays(1)));
    }

    private static X509Certificate2 Issue(X509Certificate2 authority, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return X509Certificate2.CreateFromPem(HostCertificates.Issue(authority, new(key), "h1", now));
    }
}
