using IpvlanActors.Tests.Lab.Rounds;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cluster;

/// <summary>
/// Tests the text format of rounds: printed rounds parse again, and invalid text is rejected up front.
/// </summary>
public class RoundWordsTests
{
    private const int Hosts = 3;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Random_rounds_round_trip_through_text(bool hasDatabase)
    {
        var rounds = Throw(7, hasDatabase, count: 300);

        var words = string.Join(" / ", rounds);

        Assert.Equal(words, string.Join(" / ", Round.Parse(words, Hosts)));
        Assert.Equal(words, string.Join(" / ", Throw(7, hasDatabase, count: 300)));
    }

    [Fact]
    public void Random_rounds_cover_all_actions_but_omit_database_faults_without_a_database()
    {
        Act[] all = Enum.GetValues<Act>();
        Assert.Empty(all.Except(ActsOf(Throw(7, hasDatabase: true, count: 500))));
        Assert.Equal([Act.Part, Act.FailOver], all.Except(ActsOf(Throw(7, hasDatabase: false, count: 500))));
    }

    [Theory]
    [InlineData(Act.Restore)]
    [InlineData(Act.Revert)]
    [InlineData(Act.Lose)]
    public void Random_rounds_damage_the_data_of_every_subset_of_hosts(Act act)
    {
        var deeds = Throw(7, hasDatabase: false, count: 2000).SelectMany(r => r.Deeds).Where(d => d.Act == act);
        Assert.Equal((1 << Hosts) - 1, deeds.DistinctBy(d => string.Join(' ', d.Hosts)).Count());
    }

    [Theory]
    [InlineData("Kill", "'Kill': a host is required.")]
    [InlineData("FailOver h1 3", "'FailOver h1 3': this action does not take a host.")]
    [InlineData("Kill h4", "'Kill h4': invalid host 'h4'; expected h1 to h3.")]
    [InlineData("Kill h1 3 3", "'Kill h1 3 3': only a duration in seconds may follow the hosts, not '3 3'.")]
    [InlineData("Restart h1 / Kil h1", "'Kil h1': unknown action 'Kil'; expected one of Restart, Kill,")]
    public void Invalid_round_is_rejected_with_a_reason(string words, string why)
    {
        var refusal = Assert.Throws<FormatException>(() => Round.Parse(words, Hosts));
        Assert.StartsWith(why, refusal.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<Act> ActsOf(IEnumerable<Round> rounds) =>
        rounds.SelectMany(r => r.Deeds).Select(d => d.Act);

    private static List<Round> Throw(int seed, bool hasDatabase, int count)
    {
        var dice = new Dice(seed, Hosts, hasDatabase, without: []);
        return [.. Enumerable.Range(0, count).Select(_ => dice.Next())];
    }
}
