using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Types the first example of the manual's NAT page.</summary>
public sealed class NatExampleTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>
{
    [NatFact]
    public async Task Manual_example_reaches_the_outside_and_serves_clients_of_both_families()
    {
        const string Web = "/run/netns/web";
        await fixture.TypeManual("endpoint join");
        using (new AddressEcho(Web))
        {
            await AssertSeenAs("192.168.1.250", Web, "192.168.1.1:80");
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8080");
            await AssertSeenAs("10.9.0.1", fixture.Router.Path, "[fd01::250]:8080");
        }

        await fixture.Host.Ctl.RunChecked("endpoint rm web");
        await Netns.Batch("netns del web");
    }
}
