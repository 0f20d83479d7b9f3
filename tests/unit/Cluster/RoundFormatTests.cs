using IpvlanActors.Tests.Lab.Rounds;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cluster;

/// <summary>
/// Tests the text format of fault-injection rounds, such as "Restart h1 / Kill h2": printed rounds parse again, and
/// invalid text is rejected up front.
/// </summary>
public class RoundFormatTests
{
    private const int Hosts = 3;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Random_rounds_round_trip_through_text(bool hasDatabase)
    {
        var rounds = Generate(7, hasDatabase, count: 300);

        var text = string.Join(" / ", rounds);

        Assert.Equal(text, string.Join(" / ", Round.Parse(text, Hosts)));
        Assert.Equal(text, string.Join(" / ", Generate(7, hasDatabase, count: 300)));
    }

    [Fact]
    public void Random_rounds_cover_all_actions_but_omit_database_faults_without_a_database()
    {
        Act[] all = Enum.GetValues<Act>();
        Assert.Empty(all.Except(GetActions(Generate(7, hasDatabase: true, count: 500))));
        Assert.Equal([Act.Part, Act.FailOver], all.Except(GetActions(Generate(7, hasDatabase: false, count: 500))));
    }

    [Theory]
    [InlineData(Act.Restore)]
    [InlineData(Act.Revert)]
    [InlineData(Act.Lose)]
    public void Random_rounds_damage_the_data_of_every_subset_of_hosts(Act act)
    {
        var actions = Generate(7, hasDatabase: false, count: 2000).SelectMany(r => r.Actions).Where(d => d.Act == act);
        Assert.Equal((1 << Hosts) - 1, actions.DistinctBy(d => string.Join(' ', d.Hosts)).Count());
    }

    [Theory]
    [InlineData("Kill", "'Kill': a host is required.")]
    [InlineData("FailOver h1 3", "'FailOver h1 3': this action does not take a host.")]
    [InlineData("Kill h4", "'Kill h4': invalid host 'h4'; expected h1 to h3.")]
    [InlineData("Kill h1 3 3", "'Kill h1 3 3': only a duration in seconds may follow the hosts, not '3 3'.")]
    [InlineData("Restart h1 / Kil h1", "'Kil h1': unknown action 'Kil'; expected one of Restart, Kill,")]
    public void Invalid_round_is_rejected_with_a_reason(string text, string expected)
    {
        var error = Assert.Throws<FormatException>(() => Round.Parse(text, Hosts));
        Assert.StartsWith(expected, error.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<Act> GetActions(IEnumerable<Round> rounds) =>
        rounds.SelectMany(r => r.Actions).Select(d => d.Act);

    private static List<Round> Generate(int seed, bool hasDatabase, int count)
    {
        var generator = new RoundGenerator(seed, Hosts, hasDatabase, excluded: []);
        return [.. Enumerable.Range(0, count).Select(_ => generator.Next())];
    }
}
