using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.ServiceAddresses;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

public sealed class ProbeRoundTests
{
    private const string Router = "192.0.2.254";
    private const string HolderHost = "192.0.2.1";
    private const string OtherHost = "192.0.2.3";

    [Theory]
    [InlineData(Router, Router, true)]
    [InlineData(Router, OtherHost, true)]
    [InlineData(Router, "", false)]
    [InlineData(Router, HolderHost, false)]
    [InlineData(Router, $"{Router} {OtherHost} {HolderHost}", false)]
    [InlineData("fe80::1", "fe80::1", false)]
    public void Distant_witness_counts_only_while_the_host_of_the_holder_is_silent(
        string router,
        string responders,
        bool hasWitness
    )
    {
        var (models, holder) = (new ReadModels(new HostViewStore(HostView.Empty)), new HostId(Guid.NewGuid()));
        models.Writers.Cluster.Current = new(
            [Member(holder, HolderHost), Member(new(Guid.NewGuid()), OtherHost)],
            null
        );
        var round = ProbeRound.None.WithDistantWitnesses(LinkName.Parse("eth0.30"), [Ip.Parse(router)], holder, models);
        using var probe = new Responders(responders.Split(' '));

        round.Send(probe);

        Assert.Equal(hasWitness, round.End(probe.Collect(), "").HasWitness);
    }

    private static ClusterMember Member(HostId host, string address) =>
        new(host, $"{address}:4053", "Up", Reachable: true, CanRunRegistry: true, IsSelf: false);

    /// <summary>Replies to the pings for the given addresses.</summary>
    private sealed class Responders(string[] addresses) : IServiceProbe
    {
        private ImmutableArray<ProbeReply> _replies = [];

        public void Send(ProbeTarget target)
        {
            if (!target.IsOnLink && addresses.Contains(target.Address.ToString()))
                _replies = _replies.Add(new(target.Address, ""));
        }

        public ImmutableArray<ProbeReply> Collect() => ImmutableInterlocked.InterlockedExchange(ref _replies, []);

        public ImmutableArray<Ip> FindGateways(ServiceBinding binding) => throw new NotSupportedException();

        public void Confirm(Ip address, string mac, bool isMember) => throw new NotSupportedException();

        public void Announce(ServiceBinding binding, string? mac) => throw new NotSupportedException();

        public MemberLink? Inspect(Sandbox sandbox, string alias, ushort? port) => throw new NotSupportedException();

        public void Dispose() { }
    }
}
