using System.Globalization;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>Measures the calling thread's CPU time. Unlike elapsed time, it excludes waiting for a core.</summary>
internal static class ThreadCpuTime
{
    private const double TicksPerSecond = 100; // USER_HZ

    /// <summary>Returns the sum of utime and stime, which are fields 14 and 15 in proc_pid_stat(5).</summary>
    public static double GetSeconds()
    {
        var fromThirdField = File.ReadAllText("/proc/thread-self/stat").Split(") ")[^1].Split(' ');
        return fromThirdField[11..13].Sum(ticks => long.Parse(ticks, CultureInfo.InvariantCulture)) / TicksPerSecond;
    }
}
