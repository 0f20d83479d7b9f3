using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>The clock, ID source and statistics of one simulation run.</summary>
internal sealed class SimContext(Bug bug, Dictionary<string, int> counts)
{
    private int _ticks;

    public Bug Bug => bug;

    public Stamp Now(HostId host) => At(++_ticks * 10, host);

    /// <summary>Returns a deterministic ID. IDs do not sort in creation order.</summary>
    public Guid NewId() => new(unchecked(++_ticks * 1_640_531_527), 1, 0, new byte[8]);

    public void Count(string counter) => counts[counter] = counts.GetValueOrDefault(counter) + 1;
}
