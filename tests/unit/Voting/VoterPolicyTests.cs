using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>
/// Hosts are digits, and host 1 decides. An answer is a host followed by flags: v holds its seat, L wants to lead,
/// Q wants to leave, F has a failed disk, X is not eligible, S keeps one voter, N has a newer catalogue or log,
/// D has a slow disk, U has not measured it, E is excluded, T has another time, l has a seat but no entries yet, and
/// a, b and c are racks.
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
    [InlineData("1234", "1 2 3", "Found")]
    [InlineData("123", "1 2 3E", "")]
    [InlineData("1234", "1E 2 3", "")]
    [InlineData("1234", "1E 2 3 4", "Found")]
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
    [InlineData("1234", "123", "1v 2v 4L", "Add 4 for 3")]
    [InlineData("1234", "12", "1v 2v 3 4L", "Add 4")]
    [InlineData("12", "12", "1v 2vL", "HandOver 2")]
    [InlineData("1234", "123", "1v 2v 3vQ 4", "Add 4 for 3")]
    [InlineData("1234", "1", "1v 2E 3 4", "Add 3")]
    [InlineData("1234", "123", "1v 2vE 3v 4", "Add 4 for 2")]
    [InlineData("1234", "123", "1v 2vE 4", "")]
    [InlineData("1234", "123", "1v 2v 3v 4EL", "")]
    [InlineData("1234", "123", "1vE 2v 3v 4", "HandOver 2")]
    [InlineData("1234", "1", "1vE 2 3 4", "Add 2")]
    [InlineData("123", "123", "1v 2v 3vE", "Remove 3")]
    [InlineData("123", "12", "1v 2v 3E", "Remove 2")]
    [InlineData("123", "1", "1vE 2E 3E", "")]
    [InlineData("1234", "1", "1va 2a 3a 4b", "Add 4")]
    [InlineData("1234", "12", "1va 2vb 3a 4c", "Add 4")]
    [InlineData("1234", "123", "1va 2va 3va 4b", "Add 4 for 2")]
    [InlineData("1234", "123", "1va 2vb 3va 4c", "Add 4 for 3")]
    [InlineData("1234", "123", "1va 2va 3vb 4b", "")]
    [InlineData("1234", "123", "1vx 2vy 3vx 4z", "Add 4 for 3")]
    [InlineData("1234", "123", "1vx 2vx 3vy 4y", "")]
    [InlineData("1234", "123", "1va 2va 3va 4", "")]
    [InlineData("1234", "123", "1va 2va 3v 4b", "")]
    [InlineData("1234", "123", "1va 2va 3vaF 4b", "")]
    [InlineData("123", "123", "1vD 2vD 3v", "HandOver 3")]
    [InlineData("123", "123", "1vD 2vD 3vD", "")]
    [InlineData("123", "123", "1vD 2vD 3vF", "")]
    [InlineData("123", "123", "1vD 2vD 3vU", "")]
    [InlineData("123", "123", "1v 2vD 3v", "")]
    [InlineData("123", "123", "1vT 2v 3v", "HandOver 2")]
    [InlineData("123", "123", "1vT 2vD 3vD", "HandOver 2")]
    [InlineData("123", "123", "1vT 2v", "")]
    [InlineData("123", "123", "1v 2vT 3v", "")]
    [InlineData("123", "123", "1vD 2vT 3vD", "")]
    [InlineData("1234", "12", "1v 2v 3D 4", "Add 4")]
    [InlineData("1234", "123", "1va 2va 3va 4bD", "")]
    public void Leader_takes_one_safe_step(string hosts, string voters, string answers, string step) =>
        Assert.Equal(step, Describe(Create(hosts, voters, answers).DecideAsLeader()));

    [Theory]
    [InlineData("1v 2v 4", "Add 4 for 3")]
    [InlineData("1v 2v 4X", "")]
    [InlineData("1v 2v", "")]
    public void Overdue_voter_stays_until_another_host_has_caught_up(string answers, string step) =>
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
    [InlineData("1E 2 3NE", true, "Remind 2")]
    [InlineData("1vl 2 3N", true, "Remind 3")]
    public void Best_host_recovers_only_when_all_hosts_confirm_that_most_seats_are_gone(
        string answers,
        bool isComplete,
        string step
    ) =>
        Assert.Equal(
            step,
            Describe((Create("123", "123", answers) with { IsComplete = isComplete }).DecideWithoutLeader(Group.Term))
        );

    [Theory]
    [InlineData("123", "1va 2va 3va", 'a', false)]
    [InlineData("123", "1va 2va 3va", 'b', true)]
    [InlineData("123", "1va 2vb 3vc", 'd', false)]
    [InlineData("123", "1vx 2vx 3vy", 'y', false)]
    [InlineData("123", "1vx 2vx 3vy", 'z', true)]
    [InlineData("123", "1vx 2vy 3vz", 'a', false)]
    [InlineData("123", "1va 2vb", 'a', false)]
    [InlineData("123", "1va 2va 3vaE", 'a', true)]
    [InlineData("1", "1va 2aE 3a", 'a', true)]
    [InlineData("1", "1va 2a 3a", 'a', false)]
    public void Agent_is_queried_only_for_a_vacancy_or_a_new_rack(
        string voters,
        string answers,
        char rack,
        bool expected
    ) => Assert.Equal(expected, Create("1234", voters, answers).MayNeed(GetRack(rack)));

    [Fact]
    public void Host_that_has_just_appeared_fills_a_vacancy_but_displaces_no_working_voter()
    {
        var policy = Create("1234", "123", "1va 2va 3va 4b") with { Newcomers = [Host('4')] };

        Assert.Null(policy.DecideAsLeader());
        Assert.Equal("Add 4 for 3", Describe((policy with { Overdue = [Host('3')] }).DecideAsLeader()));
    }

    /// <summary>Racks x, y and z are named, and share the subnet of rack a.</summary>
    private static Rack GetRack(char rack) =>
        rack >= 'x' ? GetRack('a') with { Name = $"{rack}" } : new("", Prefix.Parse($"10.0.{(int)rack}.0/24"));

    private static HostId Host(char digit) => new(new(digit - '0', 0, 0, new byte[8]));

    private static Seat SeatOf(char digit) => new(Host(digit), new(digit, 1, 0, new byte[8]));

    private static VoterPolicy Create(string hosts, string voters, string answers)
    {
        ImmutableArray<VoterStatus> all = [.. answers.Split(' ').Select(Parse)];
        return new(all[0], all[1..], [.. hosts.Select(Host)])
        {
            IsComplete = true,
            Excluded = [.. all.Where(s => s.IsExcluded).Select(s => s.Host)],
        };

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
                    End = text.Contains('l') ? default : (1, 1),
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
                IsExcluded = text.Contains('E'),
                HasSlowDisk = text.Contains('D'),
                IsDiskUnmeasured = text.Contains('U'),
                UnixTime = text.Contains('T') ? 86_400 : text[0],
                Rack = text.Intersect("abcxyz").Select(GetRack).FirstOrDefault(),
                CatalogueVersion = text.Contains('N') ? 2 : 1,
            };
        }
    }

    private static string Describe(VoterStep? step) =>
        step switch
        {
            null => "",
            VoterStep.Add(var host, { } outgoing) => $"Add {Name(host.Host)} for {Name(outgoing.Seat.Host)}",
            VoterStep.Add add => $"Add {Name(add.Host.Host)}",
            VoterStep.Remove remove => $"Remove {Name(remove.Seat.Host)}",
            VoterStep.HandOver handOver => $"HandOver {Name(handOver.Successor.Host)}",
            VoterStep.Dismiss dismiss => $"Dismiss {Name(dismiss.Seat.Host)}",
            VoterStep.Remind remind => $"Remind {Name(remind.Host)}",
            _ => step.GetType().Name,
        };

    private static char Name(HostId host) => "1234".Single(digit => Host(digit) == host);
}
