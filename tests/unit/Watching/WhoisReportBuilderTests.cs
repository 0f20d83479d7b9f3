using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.History;
using Xunit;

namespace IpvlanActors.Tests.Unit.Watching;

public class WhoisReportBuilderTests
{
    private static readonly DateTimeOffset Noon = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Each_cause_of_missing_matches_is_reported_once_with_its_hosts()
    {
        var result = WhoisReportBuilder.Build(
            new("web", Limit: 2),
            [
                Reply("h1", new EndpointMatches([Record(3), Record(1)]) { CompactedUntil = Noon }),
                Reply("h2", new EndpointMatches([Record(2)]) { HasUnreadable = true }),
                Reply("h4", new Refusal(RefusalCodes.Busy, "too busy.")),
                Reply("h6", new Refusal(RefusalCodes.HostUnreachable, "")),
                Reply("h5", new Refusal(RefusalCodes.HostUnreachable, "")),
            ],
            forgotten: ["h7"]
        );

        Assert.Equal(["h1 web3", "h2 web2"], result.Entries.Select(e => $"{e.Host} {e.Name}"));
        Assert.Equal(
            ["unreachable h5 h6", "failed h4", "forgotten h7", "compacted h1", "unreadable h2", "limit h1"],
            result.Gaps.Select(g => $"{g.Reason} {string.Join(' ', g.Hosts)}")
        );
        Assert.Equal("the search failed on host h4: too busy.", result.Gaps[1].Text);
        Assert.EndsWith("removed up to 2026-03-01T12:00:00Z.", result.Gaps[3].Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-1, false)]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void Compaction_does_not_affect_a_search_at_a_later_time(int minutes, bool isComplete)
    {
        var compacted = Reply("h1", new EndpointMatches([]) { CompactedUntil = Noon });
        Assert.Equal(
            isComplete,
            WhoisReportBuilder.Build(new("web", Noon.AddMinutes(minutes)), [compacted], []).Complete
        );
    }

    private static HostMatches Reply(string host, Result<EndpointMatches> matches) => new(default, host, matches);

    private static EndpointRecord Record(int n) =>
        new(EndpointId.From(Guid.NewGuid()), default, $"web{n}", [], Noon.AddHours(n), "docker");
}
