extern alias ctl;
using ctl::IpvlanActors.Ctl.Commands;
using ctl::IpvlanActors.Ctl.Output;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Tests.Unit.Ctl;
using Xunit;

namespace IpvlanActors.Tests.Unit.Flows;

/// <summary>Tests how <c>flows</c> and <c>top</c> show the daemon's reports.</summary>
public sealed class FlowsCommandTests
{
    private static readonly FlowDetail Flow = new("shop/web", "shop/db", "5432/tcp", "shop", "answered", 2)
    {
        Bytes = 12_345,
    };

    [Fact]
    public async Task Table_has_the_rows_and_each_gap_is_a_note()
    {
        await using var node = await FakeNode.Start();
        var report = new FlowReport([Flow, Flow with { From = "a\e[2J", Bytes = null }], ["host h2 is down."]);
        node.On("GET /v1/flows?from=a%26b&to=&network=shop", report, c => c.FlowReport);

        var result = await Tool.Run(node, "flows --from a&b --network shop");

        Assert.Equal((0, "ipvlanctl: note: host h2 is down.\n"), (result.Code, result.Error));
        Assert.Equal(
            """
            FROM       TO        PORT       STATE      CONNECTIONS   BYTES
            shop/web   shop/db   5432/tcp   answered   2             12.3kB
            a?[2J      shop/db   5432/tcp   answered   2             -

            """,
            result.Out
        );
    }

    [Fact]
    public void Following_selects_new_and_growing_flows_but_not_expiring_ones()
    {
        FlowDetail[] active =
        [
            Flow with
            {
                Port = "icmp",
            },
            Flow with
            {
                State = "denied",
            },
            Flow with
            {
                Connections = 3,
            },
            Flow with
            {
                Bytes = 12_346,
            },
            Flow with
            {
                DeniedPackets = 1,
            },
        ];

        Assert.Equal(
            active,
            FlowsCommand.SelectActive([Flow], [Flow, Flow with { Connections = 1, Bytes = 1 }, .. active])
        );
    }

    [Theory]
    [InlineData(0, "0B")]
    [InlineData(0.4, "0B")]
    [InlineData(999, "999B")]
    [InlineData(999.6, "1kB")]
    [InlineData(999_999, "1MB")]
    [InlineData(1_234_000_000, "1.23GB")]
    [InlineData(long.MaxValue, "9.22EB")]
    public void Size_has_three_digits(double bytes, string expected) => Assert.Equal(expected, ByteSize.Format(bytes));

    [Fact]
    public void Top_orders_containers_by_their_rate_and_has_none_for_a_new_interface()
    {
        var now = 0.0;
        var model = new TopViewModel(() => now);
        model.SetTraffic(new([Sent("large", 9000), Sent("busy", 10), Sent("repaired", 50)], []));
        now = 2;
        model.SetTraffic(new([Sent("large", 9002), Sent("busy", 4010), Sent("repaired", 5)], ["host h2 is down."]));

        Assert.Equal(
            [("busy", 2000), ("large", 1), ("repaired", null)],
            model.Traffic.Select(t => (t.Totals.Name, t.Rate))
        );
        Assert.Matches(
            @"busy +h1 +shop +2kB/s +0B +4\.01kB +7 +1 (.|\n)*host h2 is down",
            TopRenderer.Render(model, 120, 50, colours: false)
        );

        static EndpointTraffic Sent(string name, long bytes) =>
            new(name, name, "shop", "h1")
            {
                SentBytes = bytes,
                SentPackets = 7,
                Drops = 1,
            };
    }
}
