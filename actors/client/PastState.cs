using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Replays the journals of all hosts up to a time. The reply is a <see cref="PastState"/>.</summary>
public sealed record GetPastState(DateTimeOffset At) : IpvlanRequest, IRequest<PastState>
{
    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<PastState>> IRequest<PastState>.Prepare() => Run;

    private async Task<PastState> Run(Requester r)
    {
        var (items, gaps, after) = (new List<Wire.Item>(), new List<Wire.WhoisGap>(), "");
        do
        {
            var list = new Wire.ListPast { AtMs = At.ToUnixTimeMilliseconds(), After = after };
            var page = r.Require((await r.SendSlowQuery(new() { ListPast = list })).Past);
            items.AddRange(page.Items);
            gaps.AddRange(page.Gaps);
            after = page.Next;
        } while (after.Length > 0);
        var values = items.ConvertAll(FromWire.ClusterItem);
        return new()
        {
            At = At,
            Networks = [.. values.OfType<NetworkInfo>()],
            Endpoints = [.. values.OfType<ClusterEndpoint>()],
            Rules = [.. values.OfType<PolicyRule>()],
            Gaps = [.. gaps.Distinct().Select(gap => new HistoryGap(gap.Reason, [.. gap.Hosts], gap.Text))],
        };
    }
}

/// <summary>The cluster at a past time, as its journals recorded it.</summary>
public sealed record PastState : IIpvlanMessage
{
    public DateTimeOffset At { get; init; }

    /// <summary>The networks. Each counts the endpoints of all hosts, and has no state.</summary>
    public IReadOnlyList<NetworkInfo> Networks { get; init; } = [];

    public IReadOnlyList<ClusterEndpoint> Endpoints { get; init; } = [];

    public IReadOnlyList<PolicyRule> Rules { get; init; } = [];

    /// <summary>The reasons why items may be missing.</summary>
    public IReadOnlyList<HistoryGap> Gaps { get; init; } = [];

    /// <summary>Whether every relevant journal was replayed in full.</summary>
    public bool IsComplete => Gaps.Count == 0;
}

/// <summary>A host or a period that a replay lacks.</summary>
/// <param name="Reason">
/// <c>unreachable</c>, <c>failed</c>, <c>forgotten</c>, <c>compacted</c>, <c>restored</c>,
/// <c>unreadable</c>, <c>recovered</c> or <c>clock</c>.
/// </param>
/// <param name="Hosts">The names of the affected hosts. Empty if the registry is affected.</param>
public sealed record HistoryGap(string Reason, IReadOnlyList<string> Hosts, string Text) : IIpvlanMessage;
