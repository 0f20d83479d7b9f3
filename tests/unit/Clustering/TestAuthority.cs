using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>A certificate authority that issues credentials for a test.</summary>
internal sealed class TestAuthority(string name)
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    public X509Certificate2 Certificate { get; } =
        CertificateFactory.CreateAuthority(name, Now.AddYears(-3), Now.AddYears(3));

    /// <summary>Issues a certificate without a role, as earlier versions did.</summary>
    public HostCredentials Host(string host = "h") => Issue(host, Now.AddHours(-1), Now.AddDays(1));

    public HostCredentials IssueForRole(CertificateRole role, string name, params string[] networks) =>
        Issue(name, Now.AddHours(-1), Now.AddDays(1), PeerCertificate.RoleUri(role, networks));

    public HostCredentials Expired(string host = "h") => Issue(host, Now.AddYears(-2), Now.AddDays(-1));

    public HostCredentials NotYetValid(string host = "h") => Issue(host, Now.AddDays(1), Now.AddDays(2));

    private HostCredentials Issue(string name, DateTimeOffset from, DateTimeOffset to, Uri? role = null) =>
        new(CertificateFactory.Issue(Certificate, name, role, from, to), [Certificate]);
}
