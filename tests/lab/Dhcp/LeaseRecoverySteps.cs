using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Steps that the tests of lease recovery share.</summary>
internal static class LeaseRecoverySteps
{
    /// <summary>
    /// Restarts dnsmasq with other options. The daemon is stopped meanwhile, because a renewal that found no server
    /// would not be retried for a long time.
    /// </summary>
    public static async Task ReplaceServer(this LabHost host, DhcpLan server, params string[] options)
    {
        await host.Daemon.Kill();
        await server.StartDnsmasq(options);
        await host.Daemon.Start();
    }

    public static Task WaitForStatus(this LabHost host, string pattern) =>
        Eventually.Holds(async () => Assert.Matches(pattern, await ReadConditions(host)), 30, host);

    public static Task WaitForHealthyLeases(this LabHost host) =>
        Eventually.Holds(async () => Assert.DoesNotMatch("lease-", await ReadConditions(host)), 30, host);

    private static async Task<string> ReadConditions(LabHost host) =>
        string.Join('\n', (await host.Ctl.Status()).Conditions.Select(c => $"{c.Code}: {c.Text} {c.Advice}"));
}
