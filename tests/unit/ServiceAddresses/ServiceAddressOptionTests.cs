using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.ServiceAddresses;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

public sealed class ServiceAddressOptionTests
{
    [Theory]
    [InlineData("10.1.0.9", "", "write each entry as")]
    [InlineData("10.1.0.9@", "", "write each entry as")]
    [InlineData("10.1.0.9:0@web", "", "write each entry as")]
    [InlineData("10.1.0.9:65536@web", "", "write each entry as")]
    [InlineData("10.1.0.9@lan/web", "", "write each entry as")]
    [InlineData("127.0.0.9@web", "nat=on", "write each entry as")]
    [InlineData("10.1.0.9@web,10.1.0.9:80@db", "", "listed twice")]
    [InlineData("10.2.0.9@web", "", "not a usable address")]
    [InlineData("10.1.0.255@web", "", "not a usable address")]
    [InlineData("fd00::9@web", "", "not a usable address")]
    [InlineData("10.1.0.1@web", "", "reserved as the gateway")]
    [InlineData("10.1.0.9@web", "host_access=true host_address=10.1.0.9", "a host's address")]
    [InlineData("10.1.0.9@web", "nat=on", "use a free address of the LAN")]
    [InlineData("10.1.0.9@web", "parent_in=container", "requires a parent on the host")]
    public void Invalid_entry_is_refused(string value, string options, string reason)
    {
        var (_, refusals) = NetworkSpecReader.Read(Create(value, options));
        Assert.Contains(reason, Assert.Single(refusals).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Entries_can_have_a_port_and_a_label_in_both_families()
    {
        const string Value = "10.2.0.9:53@dns,[fd00::9]:80@a.b/c=d,fd00::10@x,[fd00::11]@x";
        var spec = NetworkSpecReader.Read(Create(Value, "nat=on")).Spec;
        ServiceAddress[] expected =
        [
            new(I("10.2.0.9"), 53, "dns"),
            new(I("fd00::9"), 80, "a.b/c=d"),
            new(I("fd00::10"), null, "x"),
            new(I("fd00::11"), null, "x"),
        ];
        Assert.Equal(expected, ServiceAddressOption.GetAll(spec));
    }

    [Fact]
    public void Address_is_reserved_for_as_long_as_the_option_names_it_but_is_no_auxiliary_address()
    {
        var spec = NetworkSpecReader.Read(Create("10.1.0.9@web", "")).Spec!;
        Assert.Equal("a service address", spec.Subnets[0].DescribeReservation(I("10.1.0.9")));
        Assert.Empty(spec.ToRequest().AuxAddresses);
        Assert.Equal(spec, NetworkSpecReader.Read(spec.ToRequest()).Spec);

        var moved = NetworkEditor.Apply(spec, NetworkChange.ReplaceWith(Create("10.1.0.8@web", ""))).Spec!;
        Assert.Null(moved.Subnets[0].DescribeReservation(I("10.1.0.9")));
        Assert.Equal([I("10.1.0.8")], UpdateImpact.Of(spec, moved, "h1").Reserved.AsEnumerable());
        Assert.Equal("service_address", Assert.Single(SpecChange.Between(spec, moved)).Subject);
    }

    private static NetworkRequest Create(string value, string options)
    {
        var request = Request("10.1.0.0/24", $"parent=eth0 {options}".Trim());
        return request with { Options = request.Options.Add("service_address", value) };
    }
}
