using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Support;
using Xunit.Sdk;

namespace IpvlanActors.Tests.Lab.Generated;

// Waiting for a property within its bound.
internal sealed partial class ScheduleRun
{
    /// <summary>The longest successful wait of each check and limit, which shows the margin of the bounds.</summary>
    private readonly ConcurrentDictionary<(string Check, string Bound, TimeSpan Limit), TimeSpan> _waits = [];

    private TimeSpan GetLimit(Bound bound)
    {
        var limit = bound.Limit * (bound.GrowsOnSlowDisks && Members.Exists(m => m.SyncDelay > TimeSpan.Zero) ? 2 : 1);
        return limit < _options.MaxWait ? limit : _options.MaxWait;
    }

    /// <summary>Polls until a property holds. Otherwise reports its violations and returns false.</summary>
    private async Task<bool> Require(
        Bound bound,
        Func<Task<IEnumerable<Violation>>> check,
        [CallerMemberName] string name = ""
    )
    {
        var (limit, waited) = (GetLimit(bound), Stopwatch.StartNew());
        List<Violation> previous = [];
        while (true)
        {
            // The last attempt starts after the limit, so that a slow one cannot use up the time.
            var isLast = waited.Elapsed > limit;
            var violations = (await check()).Where(v => !_reported.ContainsKey(v)).ToList();
            var isLate = bound.IncludesLastAttempt && waited.Elapsed > limit;
            if (violations.Count == 0 && !isLate)
            {
                RecordWait(name, bound, waited.Elapsed);
                return true;
            }

            if (isLast || isLate)
            {
                violations.ForEach(Report);
                if (violations.Count == 0)
                {
                    var text = $"{name} took {waited.Elapsed.TotalSeconds:0} s instead of {limit.TotalSeconds} s";
                    Report(new("liveness", string.Join(": ", [text, .. previous.Select(v => v.Evidence)])));
                }

                return false;
            }

            previous = violations;
            await Task.Delay(TimeSpan.FromMilliseconds(200) + (waited.Elapsed / 20));
        }
    }

    /// <param name="check">Returns or throws the reason why the property does not hold.</param>
    private Task<bool> Require(
        string invariant,
        Bound bound,
        Func<Task<string?>> check,
        [CallerMemberName] string name = ""
    ) =>
        Require(
            bound,
            async () =>
            {
                try
                {
                    return await check() is { } reason ? [new(invariant, reason)] : [];
                }
                catch (Exception failure) when (failure is LabException or XunitException)
                {
                    return [new(invariant, Summarize(failure))];
                }
            },
            $"{name} ({invariant})"
        );

    private void RecordWait(string check, Bound bound, TimeSpan time) =>
        _waits.AddOrUpdate((check, bound.Name, GetLimit(bound)), time, (_, longest) => time > longest ? time : longest);

    private string DescribeWaits() =>
        string.Concat(
            from wait in _waits
            orderby wait.Value / wait.Key.Limit descending
            select $"\n    {wait.Value.TotalSeconds:0.0} of {wait.Key.Limit.TotalSeconds} s, "
                + $"{wait.Key.Bound}: {wait.Key.Check}"
        );
}
