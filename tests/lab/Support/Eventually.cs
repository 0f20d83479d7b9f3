using System.Diagnostics;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Lab.Support;

internal static class Eventually
{
    /// <summary>
    /// Retries assertions until they pass. On timeout, throws the last failure together with the hosts' daemon logs.
    /// </summary>
    public static async Task Holds(Func<Task> assertions, double seconds, params LabHost[] hosts)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                await assertions();
                return;
            }
            catch (Exception failure) when (failure is XunitException or LabException)
            {
                if (waited.Elapsed > Machine.ScaleTimeout(seconds))
                {
                    throw new LabException(
                        $"Timed out after {waited.Elapsed.TotalSeconds:0.0} s: {failure.Message}\n{Logs(hosts)}",
                        failure
                    );
                }
            }

            await Task.Delay(100);
        }
    }

    /// <summary>Polls a condition until it is true. On timeout, throws with <paramref name="failure"/>.</summary>
    public static Task IsTrue(Func<bool> condition, string failure, double seconds, params LabHost[] hosts) =>
        Holds(() => condition() ? Task.CompletedTask : throw new LabException(failure), seconds, hosts);

    private static string Logs(LabHost[] hosts) => string.Join("\n", hosts.Select(h => h.Daemon.LogTail()));
}
