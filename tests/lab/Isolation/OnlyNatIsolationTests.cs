using IpvlanActors.Tests.Lab.Nat;
using Xunit;

namespace IpvlanActors.Tests.Lab.Isolation;

/// <summary>Checks that the manual's NAT columns also hold for <c>nat=only</c>.</summary>
[Trait("run", "full")]
public sealed class OnlyNatIsolationTests(OnlyNatIsolationFixture lab) : IClassFixture<OnlyNatIsolationFixture>
{
    [NatFact]
    public Task Reachability_table_is_correct() =>
        new IsolationTests(lab).Every_cell_of_the_reachability_table_in_the_manual_is_correct();

    [NatFact]
    public Task Table_for_closed_networks_is_correct() =>
        new IsolationTests(lab).Every_cell_of_the_table_for_closed_networks_is_correct();
}

public sealed class OnlyNatIsolationFixture : IsolationFixture
{
    public override string Nat => "only";
}
