using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>
/// Hosts are digits, and host 1 decides. An answer is a host followed by flags: v holds its seat, L wants to lead,
/// Q wants to leave, F has a failed disk, X is not eligible, S keeps one voter, N has a newer catalogue or log.
/// </summary>
public sealed class VoterPolicyTests
{
    private static readonly VoterGroup Group = new(Guid.NewGuid(), 5, Guid.NewGuid());

    [Theory]
    [InlineData("12", "1 2", "")]
    [InlineData("123", "1 2 3", "Found")]
    [InlineData("123", "1 2", "")]
    [InlineData("123", "1 2 3X", "")]
    [InlineData("123", "1 2 3S", "")]
    public void Unreplicated_registry_founds_a_group_once_two_hosts_can_join(
        string hosts,
        string answers,
        string step
    ) => Assert.Equal(step, Describe(Create(hosts, "", answers).DecideAlone()));

    [Theory]
    [InlineData("123", "123", "1v 2v 3v", "")]
    [InlineData("123", "1", "1v 2 3", "Add 2")]
    [InlineData("123", "1", "1v 2", "")]
    [InlineData("123", "12", "1v 2v 3", "Add 3")]
    [InlineData("123", "12", "1v 2v", "")]
    [InlineData("1234", "123", "1v 2v 4", "")]
    [InlineData("123", "123", "1v 2v 3", "Remove 3")]
    [InlineData("123", "123", "1v 2v 3F", "")]
    [InlineData("123", "123", "1v 3", "")]
    [InlineData("12", "123", "1v 2v", "Remove 3")]
    [InlineData("12", "123", "1v 2vN", "")]
    [InlineData("12", "12", "1v 2v", "Remove 2")]
    [InlineData("12", "1", "1v 2v", "Dismiss 2")]
    [InlineData("123", "123", "1v 2vS 3v", "Remove 2")]
    [InlineData("123", "1", "1v 2S 3", "Promote")]
    [InlineData("123", "123", "1v 2v 3vQ", "Remove 3")]
    [InlineData("123", "123", "1v 3vQ", "")]
    [InlineData("123", "12", "1v 2v 3Q", "")]
    [InlineData("123", "123", "1vQ 3v", "HandOver 3")]
    [InlineData("12", "1", "1vQ 2", "Add 2")]
    [InlineData("123", "123", "1v 2v 3vL", "HandOver 3")]
    [InlineData("123", "123", "1vL 2v 3vL", "")]
    [InlineData("1234", "123", "1v 2v 4L", "Remove 3")]
    [InlineData("1234", "12", "1v 2v 3 4L", "Add 4")]
    [InlineData("12", "12", "1v 2vL", "HandOver 2")]
    public void Leader_takes_one_safe_step(string hosts, string voters, string answers, string step) =>
        Assert.Equal(step, Describe(Create(hosts, voters, answers).DecideAsLeader()));

    [Theory]
    [InlineData("1v 2v 4", "Remove 3")]
    [InlineData("1v 2v 4X", "")]
    [InlineData("1v 2v", "")]
    public void Overdue_voter_is_removed_only_if_another_host_can_replace_it(string answers, string step) =>
        Assert.Equal(step, Describe((Create("1234", "123", answers) with { Overdue = [Host('3')] }).DecideAsLeader()));

    [Theory]
    [InlineData("1v 2v 3vQ", "")]
    [InlineData("1v 2vQ 3v", "Remove 2")]
    [InlineData("1vQ 2v 3v", "HandOver 3")]
    public void Follower_that_answers_but_stores_nothing_is_not_relied_on(string answers, string step)
    {
        var policy = Create("123", "123", answers);
        var own = policy.Own with { Replica = policy.Own.Replica with { Stalled = [Host('2')] } };
        Assert.Equal(step, Describe((policy with { Own = own }).DecideAsLeader()));
    }

    [Theory]
    [InlineData("1v 2v 3", true, "")]
    [InlineData("1v 2 3", true, "Promote")]
    [InlineData("1v 2 3", false, "")]
    [InlineData("1v 2F 3", true, "")]
    [InlineData("1 2v 3", true, "Remind 2")]
    [InlineData("1 2 3", true, "Promote")]
    [InlineData("1 2 3N", true, "Remind 3")]
    public void Best_host_recovers_only_when_all_hosts_confirm_that_most_seats_are_gone(
        string answers,
        bool isComplete,
        string step
    ) =>
        Assert.Equal(
            step,
            Describe((Create("123", "123", answers) with { IsComplete = isComplete }).DecideWithoutLeader(Group.Term))
        );

    private static HostId Host(char digit) => new(new(digit - '0', 0, 0, new byte[8]));

    private static Seat SeatOf(char digit) => new(Host(digit), new(digit, 1, 0, new byte[8]));

    private static VoterPolicy Create(string hosts, string voters, string answers)
    {
        ImmutableArray<VoterStatus> all = [.. answers.Split(' ').Select(Parse)];
        return new(all[0], all[1..], [.. hosts.Select(Host)]) { IsComplete = true };

        VoterStatus Parse(string text)
        {
            var replica = ReplicaState.None with { Failure = text.Contains('F') ? "disk full" : "" };
            if (text.Contains('v'))
            {
                replica = replica with
                {
                    Group = Group,
                    Seat = SeatOf(text[0]).Id,
                    Voters = [.. voters.Select(SeatOf)],
                };
            }

            return new(Host(text[0]), replica)
            {
                Intent =
                    text.Contains('L') ? VoterIntent.Lead
                    : text.Contains('Q') ? VoterIntent.Leave
                    : VoterIntent.None,
                IsEligible = !text.Contains('X') && !text.Contains('F'),
                KeepsOneVoter = text.Contains('S'),
                CatalogueVersion = text.Contains('N') ? 2 : 1,
            };
        }
    }

    private static string Describe(VoterStep? step) =>
        step switch
        {
            null => "",
            VoterStep.Add add => $"Add {Name(add.Host.Host)}",
            VoterStep.Remove remove => $"Remove {Name(remove.Seat.Host)}",
            VoterStep.HandOver handOver => $"HandOver {Name(handOver.Successor.Host)}",
            VoterStep.Dismiss dismiss => $"Dismiss {Name(dismiss.Seat.Host)}",
            VoterStep.Remind remind => $"Remind {Name(remind.Host)}",
            _ => step.GetType().Name,
        };

    private static char Name(HostId host) => "1234".Single(digit => Host(digit) == host);
}
