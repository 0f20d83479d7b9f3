using System.Collections.Immutable;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using Xunit;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>Shorthand factories, assertions and property-test generators for domain tests.</summary>
internal static class Domains
{
    public static readonly DateTimeOffset Noon = new(2026, 11, 23, 12, 0, 0, TimeSpan.Zero);

    public static readonly HostId HostA = Host('a');
    public static readonly HostId HostB = Host('b');

    /// <summary>Generates random addresses and boundary values of both families.</summary>
    public static readonly Gen<Ip> AnyIp = Gen.OneOf(
        Gen.UInt.Select(bits => Ip.FromBits(0, bits, IpFamily.V4)),
        Gen.Select(Gen.ULong, Gen.ULong, (high, low) => Ip.FromBits(high, low, IpFamily.V6))
            // IPv4-mapped addresses are not supported.
            .Where(ip => (ip.High, ip.Low >> 32) != (0, 0xFFFF)),
        OneOf(
                "0.0.0.0",
                "255.255.255.255",
                "10.0.0.1",
                "::",
                "::1",
                "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
                "2001:db8::"
            )
            .Select(t => Ip.Parse(t))
    );

    public static readonly Gen<Prefix> AnyPrefix = Gen.Select(AnyIp, Gen.Int[0, 128])
        .Select((ip, length) => Prefix.Create(ip, length % (ip.BitWidth + 1)));

    public static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(n => values[n]);

    public static HostId Host(char digit) => HostId.Parse(new string(digit, 32));

    public static NetworkId Network(char digit) => NetworkId.Parse(new string(digit, 32));

    public static EndpointId Endpoint(char digit) => EndpointId.Parse(new string(digit, 32));

    public static EndpointId Endpoint(int number) => EndpointId.From(new Guid(number, 0, 0, new byte[8]));

    public static LinkName Link(string name) => LinkName.Parse(name);

    public static VlanId Vlan(int number) =>
        VlanId.TryCreate(number, out var id) ? id : throw new ArgumentOutOfRangeException(nameof(number));

    /// <summary>Creates an event's timestamp and originating host. The time is in seconds after noon.</summary>
    public static Stamp At(double seconds = 0, HostId? host = null) => new(Noon.AddSeconds(seconds), host ?? HostA);

    public static Prefix P(string text) => Prefix.Parse(text);

    public static Ip I(string text) => Ip.Parse(text);

    public static ImmutableSortedDictionary<string, string> Texts(params (string Key, string Value)[] pairs) =>
        pairs.ToImmutableSortedDictionary(p => p.Key, p => p.Value);

    /// <summary>
    /// Builds a request from <c>docker network create</c> style arguments. Options are <c>key=value</c> pairs.
    /// </summary>
    public static NetworkRequest Request(
        string subnets = "",
        string options = "",
        string gateways = "",
        string name = "n"
    ) =>
        new()
        {
            Name = name,
            Subnets = Words(subnets),
            Gateways = Words(gateways),
            Options = Words(options).Select(o => o.Split('=', 2)).ToImmutableSortedDictionary(o => o[0], o => o[1]),
        };

    public static NetworkSpec Spec(NetworkRequest request)
    {
        var (spec, refusals) = NetworkSpecReader.Read(request);
        Assert.Empty(refusals);
        return spec!;
    }

    public static NetworkSpec Spec(string subnets, string options = "", string gateways = "", string name = "n") =>
        Spec(Request(subnets, options, gateways, name));

    public static TEvent[] Accepted<TEvent>(Decision<TEvent> decision) =>
        decision is Decision<TEvent>.Refused refused
            ? throw new Xunit.Sdk.XunitException($"refused: {refused.Reason}")
            : [.. ((Decision<TEvent>.Accepted)decision).Events];

    /// <summary>
    /// Asserts that the decision is a refusal with the given code and text fragments, and returns it.
    /// </summary>
    public static Refusal Refused<TEvent>(string code, Decision<TEvent> decision, params string[] fragments)
    {
        var refusal = Assert.IsType<Decision<TEvent>.Refused>(decision).Reason;
        return Refused(code, refusal, fragments);
    }

    public static Refusal Refused(string code, Refusal? refusal, params string[] fragments)
    {
        Assert.NotNull(refusal);
        Assert.Equal(code, refusal.Code);
        Assert.All(fragments, w => Assert.Contains(w, refusal.Text, StringComparison.Ordinal));
        return refusal;
    }

    private static ImmutableArray<string> Words(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
}
