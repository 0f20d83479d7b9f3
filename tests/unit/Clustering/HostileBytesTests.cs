using System.Collections.Immutable;
using System.Runtime.Serialization;
using Akka.Actor;
using CsCheck;
using Google.Protobuf;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using Wire = IpvlanActors.Runtime.Clustering.Protocol.Wire;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// Bytes from other hosts are untrusted. Deserialization must return a message or throw a descriptive
/// SerializationException, because any other exception closes the connection.
/// </summary>
public class HostileBytesTests : ActorTestBase
{
    private static readonly ByteString Id = Bytes(16);
    private readonly ClusterSerializer _serializer;

    public HostileBytesTests()
        : base(ClusterSerializer.Config) => _serializer = new((ExtendedActorSystem)Sys);

    public static TheoryData<string, string, string> Malformed =>
        new()
        {
            { "SR1", Hex(new Wire.SurrenderRequest()), "network ID must be 16 bytes, got 0" },
            { "SR1", Hex(new Wire.SurrenderRequest { Network = Bytes(17) }), "network ID must be 16 bytes, got 17" },
            { "HK1", Hex(new Wire.HostKnown { Host = Bytes(15) }), "host ID must be 16 bytes, got 15" },
            { "RH1", Hex(new Wire.RegisterHostRequest()), "missing stamp" },
            {
                "RH1",
                Hex(
                    new Wire.RegisterHostRequest
                    {
                        Stamp = new() { UnixMs = long.MinValue, Host = Id },
                    }
                ),
                "ms is out of range"
            },
            { "RH1", "0aff", "ended unexpectedly" },
            { "RH1", "1202fffe", "UTF-8" },
            { "BG1", Hex(Granted("0a0100")), "prefix must be 5 or 17 bytes, got 3" },
            { "BG1", Hex(Granted("")), "prefix must be 5 or 17 bytes, got 0" },
            { "BG1", Hex(Granted("0a01000021")), "prefix length of 10.1.0.0/33 must be at most 32" },
            {
                "BG1",
                Hex(Granted("20010db8000000000000000000000000ff")),
                "prefix length of 2001:db8::/255 must be at most 128"
            },
            { "BG1", Hex(Granted("0a01000108")), "10.1.0.1/8 has host bits set" },
            { "BG1", Hex(Granted("0a0100001a", epoch: -1)), "epoch must not be negative, got -1" },
            {
                "CB1",
                Hex(
                    new Wire.ClaimBlockRequest
                    {
                        Stamp = At(),
                        Network = Id,
                        Subnet = Raw("0a00000008"),
                        RequestedAddress = Raw("0a0000"),
                    }
                ),
                "address must be 4 or 16 bytes, got 3"
            },
            { "RR1", Hex(new Wire.RegistryRefused()), "missing refusal" },
            { "RR1", Hex(new Wire.RegistryRefused { Reason = new() }), "missing refusal code" },
            { "NG1", Hex(new Wire.NetworkGranted { Network = Id }), "missing spec" },
            { "NG1", Spec(s => s.Name = ""), "missing network name" },
            { "NG1", Spec(s => s.Mode = 0), "unknown IpvlanMode value 0" },
            { "NG1", Spec(s => s.Mode = (Wire.IpvlanMode)4), "unknown IpvlanMode value 4" },
            { "NG1", Spec(s => s.Mode = (Wire.IpvlanMode)257), "unknown IpvlanMode value 257" },
            { "NG1", Spec(s => s.Flag = (Wire.IpvlanFlag)(-1)), "unknown IpvlanFlag value -1" },
            { "NG1", Spec(s => s.Mtu = uint.MaxValue), "mtu must be at most 65535, got 4294967295" },
            { "NG1", Spec(s => s.BlockLength4 = 33), "IPv4 block length must be at most 32, got 33" },
            { "NG1", Spec(s => s.BlockLength6 = 129), "IPv6 block length must be at most 128, got 129" },
            {
                "NG1",
                Spec(s => s.Options.Add([Pair("a"), Pair("a")])),
                "options are out of order: 'a' comes after 'a'"
            },
            { "NG1", Spec(s => s.Labels.Add([Pair("b"), Pair("a")])), "labels are out of order: 'a' comes after 'b'" },
            {
                "NG1",
                Spec(s => s.ParentsByHost.Add([Pair("b"), Pair("B")])),
                "parents are out of order: 'B' comes after 'b'"
            },
            { "NG1", Spec(s => s.Subnets.Add(new Wire.SubnetSpec())), "prefix must be 5 or 17 bytes, got 0" },
            { "CU1", Hex(new Wire.CatalogueUpdate { Version = -1 }), "version must not be negative, got -1" },
            {
                "CU1",
                Hex(
                    new Wire.CatalogueUpdate
                    {
                        Hosts =
                        {
                            new Wire.Host { Id = Id },
                            new Wire.Host { Id = Id },
                        },
                    }
                ),
                "hosts are out of order"
            },
            { "CU1", Owners(Owner(1)), "missing blocks" },
            { "CU1", Owners(Owner(2, "0a00000008"), Owner(1, "0b00000008")), "owners are out of order" },
            {
                "CU1",
                Owners(Owner(1, "0b00000008", "0a00000008")),
                "blocks are out of order: '10.0.0.0/8' comes after '11.0.0.0/8'"
            },
            { "CU1", Owners(Owner(1, "0a00000008"), Owner(2, "0a00000008")), "block 10.0.0.0/8 has two owners" },
            { "FT1", Hex(CreatePart(p => p.Feed = "")), "feed name must be 1 to 100 characters, got 0" },
            { "FT1", Hex(CreatePart(p => p.Digest = null)), "missing digest" },
            { "FT1", Hex(CreatePart(p => p.Digest.Hash = Bytes(31))), "hash must be 32 bytes, got 31" },
            {
                "FT1",
                Hex(CreatePart(p => p.Digest.Count = uint.MaxValue)),
                "item count must be at most 2147483647, got 4294967295"
            },
            { "FT1", Hex(CreatePart(p => p.Digest.Incarnation = -2)), "incarnation must be at least -1, got -2" },
            { "FT1", Hex(CreatePart(p => p.From = -1)), "from must not be negative, got -1" },
            { "FT1", Hex(CreatePart(p => p.Number = 1)), "invalid part number 1 of 1" },
            { "FT1", Hex(CreatePart(p => p.Count = 0)), "invalid part number 0 of 0" },
            { "WI2", Hex(new Wire.HostReportPart { Host = Id }), "missing part" },
            { "WQ1", Hex(new Wire.HostReportRequest { Part = uint.MaxValue }), "invalid part number 4294967295" },
            { "FQ1", Hex(new Wire.FeedRequest { Feed = new string('x', 101) }), "got 101" },
            { "FQ1", Hex(new Wire.FeedRequest { Feed = "x", Version = -1 }), "version must not be negative, got -1" },
            { "FD1", "", "hash must be 32 bytes, got 0" },
            { "FK1", "", "feed name must be" },
        };

    [Theory]
    [MemberData(nameof(Malformed))]
    public void Malformed_message_is_rejected_with_a_reason(string manifest, string hex, string reason)
    {
        var e = Assert.Throws<SerializationException>(() =>
            _serializer.FromBinary(Convert.FromHexString(hex), manifest)
        );
        Assert.Contains(reason, e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData(null)]
    [InlineData("RH2")]
    [InlineData("System.Diagnostics.Process, System")]
    public void Unknown_manifest_is_named_in_the_error(string? manifest)
    {
        var e = Assert.Throws<SerializationException>(() => _serializer.FromBinary([], manifest!));
        Assert.Equal($"unknown message manifest '{manifest}'. The sender may be running a newer version.", e.Message);
    }

    [Fact]
    public void Unknown_fields_from_a_newer_version_are_ignored()
    {
        byte[] bytes =
        [
            .. _serializer.ToBinary(new SurrenderRequest(ClusterSamples.Network)),
            0xFA,
            0x01,
            0x02,
            0x68,
            0x69,
        ]; // field 31: "hi"
        Assert.Equal(new SurrenderRequest(ClusterSamples.Network), _serializer.FromBinary(bytes, "SR1"));
    }

    [Fact]
    public void Oversized_counts_and_lengths_are_rejected()
    {
        AssertRejected("CB1", [0x2A, 0xFF, 0xFF, 0xFF, 0xFF, 0x07]); // a field that declares a length of 2 GiB
        // a million empty networks
        AssertRejected("CU1", [.. Enumerable.Repeat<byte[]>([0x1A, 0x00], 1_000_000).SelectMany(network => network)]);
        var e = AssertRejected("CU1", new byte[ClusterSerializer.MaxBytes + 1]);
        Assert.Contains("too large (2097153 bytes, limit 2097152)", e.Message, StringComparison.Ordinal);
        AssertRejected("CU1", [.. Enumerable.Repeat<byte>(0x0B, 10_000)]); // deeply nested groups
    }

    [Fact]
    public void Invalid_message_is_rejected_on_serialization()
    {
        AssertNotSerializable(new SurrenderRequest(default), "missing network ID");
        AssertNotSerializable(new BlockGranted(ClusterSamples.Network, default, 1), "missing address");
        AssertNotSerializable(
            new CreateNetworkRequest(ClusterSamples.At, ClusterSamples.Network, ClusterSamples.MinimalSpec, default),
            "failed to serialize"
        );
        AssertNotSerializable(
            new NetworkGranted(
                ClusterSamples.Network,
                ClusterSamples.MinimalSpec with
                {
                    Mode = 0,
                },
                ClusterSamples.Time,
                1
            ),
            "unknown IpvlanMode value 0"
        );
        var labels = ImmutableSortedDictionary<string, string>.Empty.Add(
            "a",
            new string('x', ClusterSerializer.MaxBytes)
        );
        AssertNotSerializable(
            new NetworkGranted(
                ClusterSamples.Network,
                ClusterSamples.MinimalSpec with
                {
                    Labels = labels,
                },
                ClusterSamples.Time,
                1
            ),
            "message is too large"
        );
        Assert.Throws<SerializationException>(() => _serializer.Manifest("not of the mesh"));
        Assert.Throws<SerializationException>(() => _serializer.ToBinary("not of the mesh"));
    }

    [Fact]
    public void Truncated_or_corrupted_bytes_deserialize_or_throw_SerializationException()
    {
        foreach (var message in ClusterSamples.All)
        {
            var (manifest, bytes) = (_serializer.Manifest(message), _serializer.ToBinary(message));
            for (var length = 0; length < bytes.Length; length++)
                AssertRejectedOrRoundTrips(manifest, bytes[..length]);
            for (var bit = 0; bit < bytes.Length * 8; bit++)
            {
                var altered = (byte[])bytes.Clone();
                altered[bit / 8] ^= (byte)(1 << (bit % 8));
                AssertRejectedOrRoundTrips(manifest, altered);
            }
        }
    }

    [Fact]
    public void Random_bytes_deserialize_or_throw_SerializationException() =>
        Gen.Select(AnyManifest, Gen.Byte.Array[0, 200]).Seeded().Sample(AssertRejectedOrRoundTrips, iter: 5_000);

    [Fact]
    public void Spliced_bytes_deserialize_or_throw_SerializationException()
    {
        byte[][] all = [.. ClusterSamples.All.Select(_serializer.ToBinary)];
        var any = Gen.Int[0, all.Length - 1].Select(n => all[n]);
        var piece = Gen.Select(any, Gen.Int[0, 300], Gen.Int[0, 300])
            .Select((b, from, to) => b[Math.Min(Math.Min(from, to), b.Length)..Math.Min(Math.Max(from, to), b.Length)]);
        Gen.Select(AnyManifest, piece.Array[1, 4])
            .Seeded()
            .Sample(
                (manifest, pieces) => AssertRejectedOrRoundTrips(manifest, [.. pieces.SelectMany(p => p)]),
                iter: 5_000
            );
    }

    [Fact]
    public void Json_is_refused_in_both_directions()
    {
        var e = Assert.Throws<SerializationException>(() =>
            Sys.Serialization.Deserialize("{}"u8.ToArray(), 1, typeof(NetworkRequest))
        );
        Assert.Contains("rejected a JSON message of 2 bytes", e.Message, StringComparison.Ordinal);
        var json = new RefusingSerializer((ExtendedActorSystem)Sys);
        Assert.Throws<SerializationException>(() =>
        {
            json.ToBinary("text");
        });
    }

    private static Gen<string> AnyManifest =>
        Gen.Int[0, ClusterSamples.Lines.Length - 1].Select(n => ClusterSamples.Lines[n].Split(' ')[0]);

    /// <summary>Asserts that the bytes are either rejected cleanly or yield a message that round-trips.</summary>
    private void AssertRejectedOrRoundTrips(string manifest, byte[] bytes)
    {
        object message;
        try
        {
            message = _serializer.FromBinary(bytes, manifest);
        }
        catch (SerializationException e)
        {
            Assert.Matches($@"failed to deserialize \S+ \({bytes.Length} bytes\): ", e.Message);
            return;
        }

        var serialized = _serializer.ToBinary(message);
        Assert.Equal(
            serialized,
            _serializer.ToBinary(_serializer.FromBinary(serialized, _serializer.Manifest(message)))
        );
    }

    private SerializationException AssertRejected(string manifest, byte[] bytes) =>
        Assert.Throws<SerializationException>(() => _serializer.FromBinary(bytes, manifest));

    private void AssertNotSerializable(object message, string reason)
    {
        var e = Assert.Throws<SerializationException>(() => _serializer.ToBinary(message));
        Assert.Contains(reason, e.Message, StringComparison.Ordinal);
    }

    private static string Hex(IMessage message) => Convert.ToHexStringLower(message.ToByteArray());

    private static ByteString Raw(string hex) => ByteString.CopyFrom(Convert.FromHexString(hex));

    private static ByteString Bytes(int length, byte value = 1) =>
        ByteString.CopyFrom([.. Enumerable.Repeat(value, length)]);

    private static Wire.Stamp At() => new() { UnixMs = 1, Host = Id };

    private static Wire.FeedPart CreatePart(Action<Wire.FeedPart> change)
    {
        var part = new Wire.FeedPart
        {
            Feed = "catalogue",
            Digest = new() { Hash = Bytes(32) },
            Count = 1,
        };
        change(part);
        return part;
    }

    private static Wire.Pair Pair(string key) => new() { Key = key };

    private static Wire.BlockGranted Granted(string prefix, long epoch = 1) =>
        new()
        {
            Network = Id,
            Block = Raw(prefix),
            Epoch = epoch,
        };

    private static Wire.NetworkSpec MinimalSpec() =>
        new()
        {
            Name = "n",
            Mode = Wire.IpvlanMode.L2,
            Flag = Wire.IpvlanFlag.Bridge,
        };

    private static string Spec(Action<Wire.NetworkSpec> change)
    {
        var spec = MinimalSpec();
        change(spec);
        return Hex(new Wire.NetworkGranted { Network = Id, Spec = spec });
    }

    private static Wire.Owner Owner(byte host, params string[] prefixes) =>
        new() { Host = Bytes(16, host), Blocks = { prefixes.Select(p => new Wire.Block { Prefix = Raw(p) }) } };

    private static string Owners(params Wire.Owner[] owners) =>
        Hex(
            new Wire.CatalogueUpdate
            {
                Networks =
                {
                    new Wire.Network
                    {
                        Id = Id,
                        Spec = MinimalSpec(),
                        Owners = { owners },
                    },
                },
            }
        );
}
