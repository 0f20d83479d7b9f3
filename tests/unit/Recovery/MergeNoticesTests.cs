using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Recovery;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

public sealed class MergeNoticesTests
{
    private static readonly HostId[] Hosts = [new(new Guid(1, 0, 0, new byte[8])), new(new Guid(2, 0, 0, new byte[8]))];

    /// <summary>Each host has two steps: its notice arrives at the other, and then it decides.</summary>
    [Theory]
    [InlineData("0011")]
    [InlineData("0101")]
    [InlineData("0110")]
    [InlineData("1001")]
    [InlineData("1010")]
    [InlineData("1100")]
    public void Exactly_one_of_two_opposite_merges_commits_in_every_order(string order)
    {
        MergeNotices[] notices = [MergeNotices.Empty, MergeNotices.Empty];
        var (isAccepted, hasCommitted) = (new bool?[2], new bool[2]);
        foreach (var (self, other) in order.Select(c => (c - '0', '1' - c)))
        {
            if (isAccepted[self] is null)
            {
                notices[other] = notices[other].With(Hosts[self], TimeSpan.Zero);
                isAccepted[self] = !hasCommitted[other];
            }
            else if (isAccepted[self] == true)
            {
                hasCommitted[self] =
                    notices[self].FindRival(Hosts[self], [Hosts[other]], [Hosts[other]], TimeSpan.Zero) is null;
            }
        }

        Assert.Single(hasCommitted, true);
    }

    [Fact]
    public void Notice_of_a_host_that_did_not_reply_blocks_until_it_expires_or_that_host_has_joined()
    {
        var notices = MergeNotices.Empty.With(Hosts[0], TimeSpan.Zero);

        Assert.Equal(Hosts[0], notices.FindRival(Hosts[1], [], [], MergeNotices.Lifetime / 2));
        Assert.Null(notices.FindRival(Hosts[1], [], [], MergeNotices.Lifetime));
        Assert.Null(notices.Update([Hosts[0]], TimeSpan.Zero).FindRival(Hosts[1], [], [], TimeSpan.Zero));
    }

    [Fact]
    public void Host_that_has_joined_blocks_a_merge_into_its_former_cluster_whatever_its_ID()
    {
        var notices = MergeNotices.Empty.With(Hosts[0], TimeSpan.Zero).Update([Hosts[0]], TimeSpan.Zero);

        Assert.Equal(Hosts[0], notices.FindRival(Hosts[1], [Hosts[0]], [Hosts[0]], TimeSpan.Zero));
    }
}
