using System.Diagnostics;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

internal static class Outage
{
    /// <summary>The consecutive successes that end an outage. With a dead replica, only some requests fail.</summary>
    private const int StableCount = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Sends requests during an action, and after it until they succeed. Returns the longest outage, from the start of
    /// its first failed request to the end of its last.
    /// </summary>
    /// <param name="request">Returns false or throws <see cref="LabException"/> if the request fails.</param>
    public static async Task<TimeSpan> Measure(Func<Task<bool>> request, Func<Task> action)
    {
        var (clock, running) = (Stopwatch.StartNew(), action());
        var (longest, start, successes, remaining) = (TimeSpan.Zero, TimeSpan.Zero, StableCount, StableCount);
        while (remaining > 0 && longest < Machine.ScaleTimeout(15))
        {
            var sent = clock.Elapsed;
            if (await Succeeds(request))
            {
                successes++;
                remaining -= running.IsCompleted ? 1 : 0;
            }
            else
            {
                start = successes >= StableCount ? sent : start;
                (successes, remaining) = (0, StableCount);
                longest = new[] { longest, clock.Elapsed - start }.Max();
            }

            await Task.Delay(Interval);
        }

        await running;
        return longest;
    }

    private static async Task<bool> Succeeds(Func<Task<bool>> request)
    {
        try
        {
            return await request();
        }
        catch (LabException)
        {
            return false;
        }
    }
}
