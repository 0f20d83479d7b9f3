using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests moving a borrowed address from one host to another.</summary>
public sealed partial class RegistryActorTests
{
    private static readonly Ip FixedAddress = Ip.Parse("10.1.0.200");

    [Fact]
    public async Task Host_that_is_forgotten_during_a_recall_does_not_get_the_address()
    {
        var (borrower, loan) = await LendFixedAddress(One);
        var claim = ClaimFixedAddress(Two);
        await borrower.ExpectMsgAsync<RecallRequest>(WaitTimeout);

        Assert.Equal(new HostGone(Two), await Ask(new ForgetHostRequest(At(One), Two)));
        borrower.Reply(new BlocksSurrendered(Id('a'), One, null) { Claims = [loan] });

        Assert.Equal(RefusalCodes.Fenced, Assert.IsType<RegistryRefused>(await claim).Reason.Code);
        Assert.Equal(One, Assert.Single((await Catalogue()).Networks[Id('a')].Blocks).Value.Host);
    }

    [Fact]
    public async Task Cooldown_of_a_forgotten_hosts_loan_survives_a_registry_restart()
    {
        await LendFixedAddress(Two);
        _hosts.Known.Clear();
        Assert.Equal(new HostGone(Two), await Ask(new ForgetHostRequest(At(One), Two)));
        await Stop();
        Start();
        AssertRefused("is in cooldown", await ClaimFixedAddress(One));
    }

    private async Task<(TestProbe Borrower, Claim Loan)> LendFixedAddress(HostId host)
    {
        var spec = NetworkSpecReader.Read(
            new()
            {
                Name = "web",
                Subnets = ["10.1.0.0/24"],
                Ranges = ["10.1.0.0/25"],
            }
        );
        Assert.IsType<NetworkGranted>(await Ask(new CreateNetworkRequest(At(One), Id('a'), spec.Spec!, [])));
        var granted = Assert.IsType<BlockGranted>(await ClaimFixedAddress(host));
        var borrower = CreateTestProbe();
        _hosts.Known[host] = borrower;
        return (borrower, new(granted.Block, granted.Epoch));
    }

    private Task<IClusterMessage> ClaimFixedAddress(HostId host) =>
        Ask(new ClaimBlockRequest(At(host), Id('a'), Subnet, FixedAddress));
}
