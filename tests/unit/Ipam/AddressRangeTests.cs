using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

/// <summary>Tests allocation ranges of the form FIRST-LAST.</summary>
public sealed class AddressRangeTests
{
    [Theory]
    [InlineData("10.1.0.50-10.1.0.70", "10.1.0.50-10.1.0.70", "10.1.0.56/29", 2)]
    [InlineData("10.1.0.64 - 10.1.0.95", "10.1.0.64/27", "10.1.0.64/27", 2)]
    [InlineData("10.1.0.7-10.1.0.7", "10.1.0.7/32", "10.1.0.7/32", 1)]
    [InlineData("255.255.255.253-255.255.255.255", "255.255.255.253-255.255.255.255", "255.255.255.254/31", 1)]
    [InlineData("FD00::5-fd00::1:0", "fd00::5-fd00::1:0", "fd00::8000/113", 4097)]
    public void Range_has_one_spelling_and_knows_its_prefixes(string text, string spelling, string largest, int blocks)
    {
        var range = AddressRange.Parse(text)!.Value;
        Assert.Equal((spelling, largest), (range.ToString(), range.GetLargestPrefix().ToString()));
        Assert.Equal(blocks, range.CountPrefixes(range.First.BitWidth - 4));
    }

    [Theory]
    [InlineData("10.1.0.70-10.1.0.50", "in ascending order")]
    [InlineData("10.1.0.50-fd00::1", "must be a CIDR prefix")]
    [InlineData("10.1.0.50-70", "must be a CIDR prefix")]
    [InlineData("10.1.0.50-10.1.1.5", "ends outside subnet 10.1.0.0/24")]
    [InlineData("10.0.0.50-10.1.0.5", "no matching subnet")]
    public void Invalid_range_is_refused(string range, string expected)
    {
        var (_, refusals) = NetworkSpecReader.Read(Request("10.1.0.0/24") with { Ranges = [range] });
        Assert.Contains(expected, Assert.Single(refusals).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Host_that_ignores_the_new_wire_fields_reads_a_prefix_inside_the_range()
    {
        var spec = Spec(Request("10.1.0.0/24") with { Ranges = ["10.1.0.50-10.1.0.70"] });
        var wire = spec.ToProto();
        Assert.Equal(spec, wire.ToDomain());
        wire.Subnets[0].RangeFirst = wire.Subnets[0].RangeLast = Google.Protobuf.ByteString.Empty;
        Assert.Equal("10.1.0.56/29", $"{wire.ToDomain().Subnets[0].Range}");
    }

    [Fact]
    public void Update_replaces_or_removes_a_range()
    {
        var spec = Spec(Request("10.1.0.0/24") with { Ranges = ["10.1.0.50-10.1.0.70"] });
        var replaced = NetworkEditor.Apply(spec, new() { Add = Request() with { Ranges = ["10.1.0.9-10.1.0.20"] } });
        Assert.Equal("10.1.0.9-10.1.0.20", $"{replaced.Item1!.Subnets[0].Range}");
        var removed = NetworkEditor.Apply(spec, new() { RemoveRanges = ["10.1.0.50-10.1.0.70"] });
        Assert.Null(removed.Item1!.Subnets[0].Range);
    }

    [Fact]
    public async Task Host_allocates_exactly_the_range_across_blocks_and_restarts()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var create = TestNode.BuildCreate("lan", "10.1.0.0/24", ("parent", "eth0"));
        await node.AssertSuccess<NetworkReply>(
            create with
            {
                Request = create.Request with { Ranges = ["10.1.0.62-10.1.0.64"] },
            }
        );
        await node.Stop();
        node = await host.Start();
        foreach (var expected in new[] { "10.1.0.62", "10.1.0.63", "10.1.0.64" })
        {
            host.Container(expected);
            Assert.Equal(expected, (await node.Join("lan", expected)).Addresses[0].Address.ToString());
        }

        host.Container("extra");
        Assert.Equal("addresses-exhausted", (await node.AssertRefused(TestNode.BuildJoin("lan", "extra"))).Code);
    }
}
