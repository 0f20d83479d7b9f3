using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Slaac;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Slaac;

/// <summary>Builds networks, endpoints and addresses for the SLAAC tests.</summary>
internal static class SlaacScene
{
    public const string Options = "parent=eth0 addresses6=slaac";

    public static readonly Sandbox Netns = new("/run/netns/web", 7, "boot");

    public static readonly ObservedIpv6 LinkLocal = Observed("fe80::1") with { IsPermanent = true };

    public static NetworkSpec Lan { get; } = Spec("10.1.0.0/24", Options);

    public static ObservedIpv6 Observed(string address) => new(new(I(address), 64));

    public static SlaacAddresses? Select(params ObservedIpv6[] addresses) => SlaacAddresses.Select(addresses, null);

    public static EndpointCreated Created(string name = "web", char id = '1') =>
        new(At(), Endpoint(id), Network('1'), name, [InterfaceAddress.Parse("10.1.0.2/24")]);

    public static EndpointState Joined(string name = "web", char id = '1') =>
        Replay(Created(name, id), new EndpointJoined(At(), Netns, Link("eth0")));

    public static EndpointState Replay(params EndpointEvent[] events) =>
        events.Aggregate(EndpointDecider.Initial, EndpointDecider.Evolve);
}
