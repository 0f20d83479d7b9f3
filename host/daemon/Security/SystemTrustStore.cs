using System.Runtime.InteropServices;
using System.Text;

namespace IpvlanActors.Daemon.Security;

/// <summary>
/// Hides the system's CA certificates from this process. X509Chain parses all of them on first use and keeps them in
/// memory, even if its policy trusts only the cluster's CA.
/// </summary>
internal static class SystemTrustStore
{
    /// <summary>Must run before the first certificate is validated, and before the node starts its threads.</summary>
    public static void HideIfUnused(DaemonSettings settings)
    {
        // A database server or a telemetry collector may have a certificate from a public CA.
        if (settings.Journal.IsShared || settings.Collector is not null)
            return;

        // Environment.SetEnvironmentVariable does not change the environment that native code reads.
        var empty = Encoding.ASCII.GetBytes("/dev/null\0");
        _ = SetEnv(Encoding.ASCII.GetBytes("SSL_CERT_FILE\0"), empty, overwrite: 1);
        _ = SetEnv(Encoding.ASCII.GetBytes("SSL_CERT_DIR\0"), empty, overwrite: 1);
    }

    [DllImport("libc", EntryPoint = "setenv")]
    private static extern int SetEnv(byte[] name, byte[] value, int overwrite);
}
