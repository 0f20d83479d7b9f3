using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

public class AllocationRetryStateTests
{
    private static readonly Prefix Subnet = P("10.1.0.0/24");
    private static readonly Refusal Exhausted = new(RefusalCodes.AddressesExhausted, "");

    [Fact]
    public void Allocation_in_an_exhausted_subnet_is_retried_once_with_addresses_owned_by_other_hosts()
    {
        var after = AllocationRetryState.None.NextAttempt(new(Subnet, null), Exhausted, _ => [I("10.1.0.9")]);
        Assert.NotNull(after);
        Assert.Equal(Subnet, Assert.Single(after.Exhausted));
        Assert.Equal(I("10.1.0.9"), Assert.Single(after.Lendable));
        Assert.Null(after.NextAttempt(new(Subnet, null), Exhausted, _ => []));
    }

    [Theory]
    [InlineData(RefusalCodes.AddressInUse, true)]
    [InlineData(RefusalCodes.AddressesExhausted, true)]
    [InlineData(RefusalCodes.RegistryUnreachable, false)]
    [InlineData(RefusalCodes.JournalFailed, false)]
    [InlineData(RefusalCodes.OutcomeUnknown, false)]
    public void Allocation_tries_another_address_only_if_the_first_is_unavailable(string code, bool shouldRetry)
    {
        var state = new AllocationRetryState([Subnet], [I("10.1.0.9"), I("10.1.0.8")]);
        var after = state.NextAttempt(new(Subnet, I("10.1.0.9")), new(code, ""), _ => []);
        Assert.Equal(shouldRetry ? "10.1.0.8" : null, after?.Lendable.Single().ToString());
    }

    [Fact]
    public void Explicitly_requested_address_has_no_fallback() =>
        Assert.Null(
            AllocationRetryState.None.NextAttempt(new(Subnet, I("10.1.0.7")), new(RefusalCodes.AddressInUse, ""), _ =>
                []
            )
        );

    [Fact]
    public void Refusal_other_than_exhaustion_is_not_retried() =>
        Assert.Null(
            AllocationRetryState.None.NextAttempt(new(Subnet, null), new(RefusalCodes.Fenced, ""), _ => [I("10.1.0.9")])
        );
}
