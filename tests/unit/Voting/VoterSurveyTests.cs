using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

public sealed class VoterSurveyTests
{
    /// <summary>A promoted host leaves and rejoins. A survey without it must not promote a second host.</summary>
    [Theory]
    [InlineData(MemberStatus.Joining, true)]
    [InlineData(MemberStatus.Up, true)]
    [InlineData(MemberStatus.Leaving, false)]
    [InlineData(MemberStatus.Exiting, false)]
    public void Survey_is_incomplete_while_a_host_is_leaving(MemberStatus status, bool isComplete)
    {
        var host = HostId.Parse(new string('1', 32));
        var peer = new Peer(new(new("akka.tcp", "ipvland", "10.0.0.1", 4053), 1), MemberRoles.Host(host), 0)
        {
            Status = status,
        };

        Assert.Equal(isComplete, VoterSurvey.AreAllHostsPresent([new(host, "h1", "10.0.0.1:4053")], [peer]));
    }
}
