using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace IpvlanActors.Domain.Registry;

/// <summary>The parts of the catalogue that an operator changes and that every host must enforce.</summary>
public enum ConfigurationPart
{
    Rules,
    Revocations,
    Networks,
}

/// <summary>
/// Identifies the content of each <see cref="ConfigurationPart"/>. Hosts compare these values, so the hashes must stay
/// the same in later versions. A cluster that has changed nothing has the default value.
/// </summary>
/// <param name="Networks">Covers only updated networks, because a host has no earlier form of the others.</param>
public readonly record struct ConfigurationDigest(ulong Rules, ulong Revocations, ulong Networks)
{
    public ulong Get(ConfigurationPart part) =>
        part switch
        {
            ConfigurationPart.Rules => Rules,
            ConfigurationPart.Revocations => Revocations,
            _ => Networks,
        };

    internal static ulong HashRules(Catalogue catalogue) =>
        catalogue.Policy is { Revision: > 0 } rules ? Hash([$"{rules.Term}", $"{rules.Revision}"]) : 0;

    internal static ulong HashRevocations(Catalogue catalogue) =>
        catalogue.Revoked.IsEmpty ? 0 : Hash(catalogue.Revoked.Keys.Order(StringComparer.Ordinal));

    /// <summary>Omits the labels that record a network's users, which change whenever a runtime joins it.</summary>
    internal static ulong HashNetwork(NetworkSpec? spec)
    {
        if (spec is not { Revision: > 0 })
            return 0;
        var request = spec.ToRequest();
        var pairs = request
            .AuxAddresses.Concat(request.Options)
            .Concat(request.Labels.Where(label => !NetworkUsers.IsUsageLabel(label.Key)))
            .Select(pair => $"{pair.Key}={pair.Value}");
        return Hash([
            spec.Name,
            $"{spec.Internal}",
            .. request.Subnets,
            .. request.Gateways,
            .. request.Ranges,
            .. pairs,
        ]);
    }

    private static ulong Hash(IEnumerable<string> values) =>
        BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', values))));
}

/// <summary>The configuration in a catalogue, which every host should have applied.</summary>
public sealed record DesiredConfiguration(Catalogue Catalogue, ConfigurationDigest Digest)
{
    public static DesiredConfiguration Empty { get; } = new(Catalogue.Empty, default);

    /// <summary>The catalogue version in which this host saw each network's last update, by name.</summary>
    public ImmutableDictionary<string, long> Updates { get; init; } = [];

    /// <summary>Returns the configuration in a later catalogue. Hashes only the parts that differ.</summary>
    public DesiredConfiguration With(Catalogue next)
    {
        if (ReferenceEquals(next, Catalogue))
            return this;
        var (networks, updates) = (Digest.Networks, Updates);
        foreach (var id in next.Networks.ChangedSince(Catalogue.Networks))
        {
            var (before, after) = (
                Catalogue.Networks.GetValueOrDefault(id)?.Spec,
                next.Networks.GetValueOrDefault(id)?.Spec
            );
            var difference = Equals(before, after)
                ? 0
                : ConfigurationDigest.HashNetwork(before) ^ ConfigurationDigest.HashNetwork(after);
            networks ^= difference;
            if (difference != 0 && before is not null)
                updates = after is null ? updates.Remove(before.Name) : updates.SetItem(after.Name, next.Version);
        }

        var rules = next.Policy.Equals(Catalogue.Policy) ? Digest.Rules : ConfigurationDigest.HashRules(next);
        var revocations =
            next.Revoked == Catalogue.Revoked ? Digest.Revocations : ConfigurationDigest.HashRevocations(next);
        return new(next, new(rules, revocations, networks)) { Updates = updates };
    }
}
