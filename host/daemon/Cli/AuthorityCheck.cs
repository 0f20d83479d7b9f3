using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Cli;

/// <summary>Warns when <c>ipvland certs</c> uses a CA that the user's cluster does not trust.</summary>
/// <param name="clusterAuthority">The CA file of this host's enrolled cluster, or null if none is known.</param>
internal sealed class AuthorityCheck(string? clusterAuthority)
{
    private const string Advice =
        "For a cluster from 'ipvlanctl cluster init', run 'ipvlanctl access issue NAME --role ROLE' on one of its "
        + "hosts, and add hosts with 'ipvlanctl cluster join'.";

    /// <summary>Finds no cluster if the user may not read the daemon's configuration or data.</summary>
    public static AuthorityCheck ForThisHost()
    {
        try
        {
            var config = HoconFiles.Load(NodeCommand.FindConfigFile(), Environment.GetEnvironmentVariables());
            var (effective, record) = EnrolledSettings.Apply(config);
            return new(record is null ? null : effective.Get(SecurityKeys.Ca));
        }
        catch (Exception e) when (e is ConfigException or IOException or UnauthorizedAccessException)
        {
            return new(clusterAuthority: null);
        }
    }

    /// <param name="authority">The CA file in the output directory, which may not exist yet.</param>
    /// <returns>A warning, or null.</returns>
    public string? Check(string authority, bool isForClients)
    {
        if (clusterAuthority is not null)
        {
            return IsSame(authority, clusterAuthority)
                ? null
                : $"{authority} is not the CA of this host's cluster, which will reject these certificates. {Advice}";
        }

        return isForClients && !File.Exists(authority)
            ? $"{authority} is a new CA, which no existing cluster trusts. {Advice}"
            : null;
    }

    /// <returns>False also if a file is missing or damaged.</returns>
    private static bool IsSame(string first, string second)
    {
        try
        {
            using var one = X509CertificateLoader.LoadCertificate(CredentialFile.ReadAllBytes(first));
            using var other = X509CertificateLoader.LoadCertificate(CredentialFile.ReadAllBytes(second));
            return one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
        }
        catch (Exception e) when (e is CryptographicException or IOException)
        {
            return false;
        }
    }
}
