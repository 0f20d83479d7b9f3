using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Applies commands to the state of one network on one host.</summary>
internal sealed class HostNetworkScene
{
    private long _epoch;

    public HostNetworkScene(NetworkSpec spec, ParentLink? parent = null)
    {
        Spec = spec;
        Execute(new AttachNetwork(At(), Network('1'), spec, parent ?? ParentLink.Given(Link("eth0")), Noon));
    }

    public NetworkSpec Spec { get; }

    public HostNetworkState State { get; private set; } = HostNetworkDecider.Initial;

    public ImmutableArray<Ip> ExcludedAddresses { get; set; } = [];

    public Dictionary<Ip, HostId> OtherHosts { get; } = [];

    public ImmutableArray<Prefix> Exhausted { get; set; } = [];

    public ImmutableArray<Ip> Lendable { get; set; } = [];

    /// <summary>The simulated clock, in seconds since the test's fixed start time (noon).</summary>
    public double Now { get; set; }

    public Decision<HostNetworkEvent> Decide(HostNetworkCommand command) => HostNetworkDecider.Decide(command, State);

    public HostNetworkEvent[] Execute(HostNetworkCommand command)
    {
        var events = Accepted(Decide(command));
        State = events.Aggregate(State, HostNetworkDecider.Evolve);
        return events;
    }

    public HostNetworkScene WithBlocks(params string[] blocks)
    {
        foreach (var block in blocks)
            Execute(new ReceiveBlock(At(Now), P(block), ++_epoch));
        return this;
    }

    /// <summary>Assigns the first address block of each subnet to this host.</summary>
    public HostNetworkScene WithFirstBlocks()
    {
        foreach (var subnet in Spec.Subnets)
        {
            Execute(
                new ReceiveBlock(At(Now), BlockPlan.FindFirstFree(subnet, Spec.Settings, _ => false)!.Value, ++_epoch)
            );
        }
        return this;
    }

    public AllocateAddresses CreateRequest(
        char endpoint,
        string requested4 = "",
        string requested6 = "",
        string? name = null
    ) =>
        new(
            At(Now),
            Endpoint(endpoint),
            name ?? $"web-{endpoint}",
            RequestedAddresses.OnePerFamily(ParseOptionalIp(requested4), ParseOptionalIp(requested6)),
            ExcludedAddresses,
            Exhausted,
            TimeSpan.FromSeconds(30)
        )
        {
            OtherHosts = OtherHosts.ToImmutableDictionary(),
            Lendable = Lendable,
        };

    /// <summary>
    /// Allocates addresses and returns them in CIDR notation. If a specific address is requested, first assigns the
    /// block that contains it to this host.
    /// </summary>
    public IEnumerable<string> Allocate(char endpoint, string requested4 = "", string requested6 = "")
    {
        while (
            AddressSelector.FindBlockToClaim(CreateRequest(endpoint, requested4, requested6), State)
                is { RequestedAddress: { } requested }
        )
        {
            Execute(
                new ReceiveBlock(
                    At(Now),
                    BlockPlan.GetBlock(requested, Spec.FindSubnet(requested)!, Spec.Settings),
                    ++_epoch
                )
            );
        }
        Execute(CreateRequest(endpoint, requested4, requested6));
        return State.GetAddresses(Endpoint(endpoint)).Select(a => a.ToString());
    }

    public Decision<HostNetworkEvent> TryAllocate(
        char endpoint,
        string requested4 = "",
        string requested6 = "",
        string? name = null
    ) => Decide(CreateRequest(endpoint, requested4, requested6, name));

    public void Release(char endpoint) => Execute(new ReleaseAddresses(At(Now), Endpoint(endpoint)));

    public BlockNeed? FindBlockToClaim(char endpoint, string requested4 = "", string requested6 = "") =>
        AddressSelector.FindBlockToClaim(CreateRequest(endpoint, requested4, requested6), State);

    private static Ip? ParseOptionalIp(string text) => text.Length == 0 ? null : I(text);
}
