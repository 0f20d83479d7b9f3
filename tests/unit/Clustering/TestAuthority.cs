using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>A certificate authority that issues credentials for a test.</summary>
internal sealed class TestAuthority(string name)
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;
    private static readonly Uri HostRole = PeerCertificate.RoleUri(CertificateRole.Host, []);

    public X509Certificate2 Certificate { get; } =
        CertificateFactory.CreateAuthority(name, Now.AddYears(-3), Now.AddYears(3));

    public HostCredentials Host(string host = "h1") => IssueForRole(CertificateRole.Host, host);

    public HostCredentials WithoutRole(string name) => Issue(name, Now.AddHours(-1), Now.AddDays(1), role: null);

    public HostCredentials IssueForRole(CertificateRole role, string name, params string[] networks) =>
        Issue(name, Now.AddHours(-1), Now.AddDays(1), PeerCertificate.RoleUri(role, networks));

    public HostCredentials Expired(string host = "h") => Issue(host, Now.AddYears(-2), Now.AddDays(-1), HostRole);

    public HostCredentials NotYetValid(string host = "h") => Issue(host, Now.AddDays(1), Now.AddDays(2), HostRole);

    private HostCredentials Issue(string name, DateTimeOffset from, DateTimeOffset to, Uri? role) =>
        new(CertificateFactory.Issue(Certificate, name, role, from, to), [Certificate]);
}
