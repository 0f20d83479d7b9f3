using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class HostQueriesTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private static readonly HostId Self = new(Guid.NewGuid());
    private static readonly HostId Other = new(Guid.NewGuid());

    private readonly HostQueries _queries = new(Self, new ReadModels(new HostViewStore(HostView.Empty)));

    [Fact]
    public async Task Local_host_replies_and_others_are_unreachable_without_a_cluster_connection()
    {
        Assert.Equal(RefusalCodes.NotReady, (await _queries.Ask(Self, new Echo(1), Timeout)).Refusal?.Code);
        _queries.Register<Echo, Echo>((query, _) => Task.FromResult<Result<Echo>>(query));

        var results = await _queries.AskAll([Other, Self], new Echo(7), Timeout);

        Assert.Equal([Other, Self], results.Select(r => r.Host));
        Assert.Equal(RefusalCodes.HostUnreachable, results[0].Result.Refusal?.Code);
        Assert.Equal(new Echo(7), results[1].Result.Value);
    }

    [Fact]
    public async Task Query_is_refused_when_the_handler_queue_is_full()
    {
        var gate = new TaskCompletionSource<Result<Echo>>();
        _queries.Register<Echo, Echo>((_, _) => gate.Task);
        var accepted = Enumerable
            .Range(0, HostQueries.MaxConcurrent + HostQueries.MaxQueued)
            .Select(n => _queries.Ask(Self, new Echo(n), Timeout))
            .ToList();

        Assert.Equal(RefusalCodes.Busy, (await _queries.Ask(Self, new Echo(0), Timeout)).Refusal?.Code);

        gate.SetResult(new Echo(0));
        Assert.All(await Task.WhenAll(accepted), r => Assert.Null(r.Refusal));
    }

    [Fact]
    public async Task Query_times_out_when_the_handler_ignores_cancellation()
    {
        _queries.Register<Echo, Echo>((_, _) => new TaskCompletionSource<Result<Echo>>().Task);
        var result = await _queries.Ask(Self, new Echo(0), TimeSpan.FromMilliseconds(100));
        Assert.Contains("did not reply within 0.1 s", result.Refusal?.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, RefusalCodes.HostUnreachable)]
    public void Only_reachable_hosts_are_queried(bool isReachable, string? code)
    {
        var peer = new Peer(new(new("akka.tcp", "ipvland", "127.0.0.1", 1), 1), MemberRoles.Host(Other), 0)
        {
            IsReachable = isReachable,
        };
        Assert.Equal(code, HostQueryActor.FindAddress(Other, new([peer], peer.Id), _queries).Refusal?.Code);
    }

    private sealed record Echo(int Value) : IHostQuery<Echo>;
}
