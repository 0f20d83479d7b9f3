using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Tracing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Tracing;

public sealed class TraceSelectionTests
{
    private static readonly DirectoryEntry[] Entries =
    [
        Create("web", 1, "10.1.0.2/24", "fd01::2/64"),
        Create("web", 2, "10.2.0.2/24"),
        Create("db", 1, "10.1.0.3/24", "fd01::3/64"),
        Create("db", 1, "10.1.0.9/24") with
        {
            IsJoined = false,
        },
        Create("cache", 2, "10.2.0.3/24"),
        Create("unleased", 2),
        Create("worker", 1, "10.1.0.4/24"),
        Create("worker", 1, "10.1.0.5/24"),
    ];

    [Theory]
    [InlineData("web", "db", "10.1.0.2 db 10.1.0.3")]
    [InlineData("web", "cache", "10.2.0.2 cache 10.2.0.3")]
    [InlineData("web", "fd01::3", "fd01::2 db fd01::3")]
    [InlineData("fd01::2", "db", "fd01::2 db fd01::3")]
    [InlineData("web", "10.2.0.254", "10.2.0.2  10.2.0.254")]
    [InlineData("db", "cache", "10.1.0.3 cache 10.2.0.3")]
    public void Arguments_select_the_shared_network_and_address_family(string from, string to, string expected)
    {
        var selection = Select(from, to).Selection!;

        Assert.Equal(expected, $"{selection.SourceAddress} {selection.Target?.Name} {selection.TargetAddress}");
    }

    [Theory]
    [InlineData("", "db", RefusalCodes.RequestInvalid, "Specify both")]
    [InlineData("db", "db", RefusalCodes.RequestInvalid, "the same endpoint")]
    [InlineData("wbe", "db", RefusalCodes.EndpointUnknown, "'wbe'")]
    [InlineData("db", "example.test", RefusalCodes.EndpointUnknown, "'example.test'")]
    [InlineData("192.0.2.1", "db", RefusalCodes.EndpointUnknown, "'192.0.2.1'")]
    [InlineData("db", "worker", RefusalCodes.ReferenceAmbiguous, "(worker 10.1.0.4, worker 10.1.0.5)")]
    [InlineData("web", "192.0.2.1", RefusalCodes.ReferenceAmbiguous, "(web 10.1.0.2, web 10.2.0.2)")]
    [InlineData("cache", "fd01::3", RefusalCodes.AddressInvalid, "no address family in common")]
    [InlineData("unleased", "192.0.2.1", RefusalCodes.AddressInvalid, "'unleased' has no address")]
    [InlineData("db", "unleased", RefusalCodes.AddressInvalid, "'unleased' has no address")]
    [InlineData("db", "127.0.0.1", RefusalCodes.AddressInvalid, "unicast")]
    [InlineData("db", "224.0.0.1", RefusalCodes.AddressInvalid, "unicast")]
    [InlineData("db", "255.255.255.255", RefusalCodes.AddressInvalid, "unicast")]
    [InlineData("db", "fe80::1", RefusalCodes.AddressInvalid, "link-local")]
    public void Unusable_arguments_are_refused(string from, string to, string code, string text)
    {
        var refusal = Select(from, to).Refusal!;

        Assert.Equal(code, refusal.Code);
        Assert.Contains(text, refusal.Text, StringComparison.Ordinal);
    }

    private static (TraceSelection? Selection, Refusal? Refusal) Select(string from, string to) =>
        TraceSelection.Select(from, to, text =>
            [.. Entries.Where(e => e.Name == text || e.Addresses.Any(a => a.Address.ToString() == text))]
        );

    private static DirectoryEntry Create(string name, int network, params string[] addresses) =>
        new(
            default,
            EndpointId.From(Guid.NewGuid()),
            NetworkId.Parse($"{network:x32}"),
            name,
            EndpointNames.None,
            [.. addresses.Select(InterfaceAddress.Parse)],
            IsJoined: true
        );
}
