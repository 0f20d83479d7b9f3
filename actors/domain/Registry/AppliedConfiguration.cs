using System.Globalization;
using System.Text;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Domain.Registry;

/// <summary>A part of the configuration that a host has received but cannot enforce.</summary>
/// <param name="Network">The name of the affected network, or empty for the whole part.</param>
public sealed record ConfigurationFailure(ConfigurationPart Part, string Network, string Cause);

/// <summary>The configuration that a host has stored and put in force. The host publishes it in its feed.</summary>
/// <param name="Version">The version of the catalogue in which the host first saw this configuration.</param>
public sealed record AppliedConfiguration(Guid Cluster, long Version, ConfigurationDigest Digest)
{
    private const int MaxFailures = 20;
    private const int MaxCauseLength = 300;

    private static readonly Octets Key = Octets.Wrap([.. "applied"u8]);

    /// <summary>The state of a host whose feed has no such item.</summary>
    public static AppliedConfiguration None { get; } = new(default, 0, default);

    public ValueList<ConfigurationFailure> Failures { get; private init; }

    /// <summary>Limits the size of the item. If too many networks have failed, all of them count as failed.</summary>
    public AppliedConfiguration WithFailures(IEnumerable<ConfigurationFailure> failures) =>
        this with
        {
            Failures =
            [
                .. failures
                    .OrderBy(f => f.Network.Length > 0)
                    .Take(MaxFailures + 1)
                    .Select(
                        (f, index) =>
                            f with
                            {
                                Network = index < MaxFailures ? f.Network : "",
                                Cause = f.Cause[..Math.Min(f.Cause.Length, MaxCauseLength)].ReplaceLineEndings(" "),
                            }
                    ),
            ],
        };

    /// <summary>Returns whether the host has received this part of a configuration, or a later one.</summary>
    public bool Includes(ConfigurationPart part, DesiredConfiguration desired) =>
        Digest.Get(part) == desired.Digest.Get(part)
        || (Cluster == desired.Catalogue.Cluster && Version >= desired.Catalogue.Version);

    /// <summary>Returns the feed change that publishes this state.</summary>
    /// <remarks>The value is text: one line for the digest, then one per failure. Readers skip other lines.</remarks>
    public FeedChange ToFeedChange()
    {
        if (Equals(None))
            return new(Key, null);
        var head = FormattableString.Invariant(
            $"{Cluster:N} {Version:x} {Digest.Rules:x} {Digest.Revocations:x} {Digest.Networks:x}"
        );
        var lines = Failures.Select(f => $"{(int)f.Part}\t{f.Network}\t{f.Cause}").Prepend(head);
        return new(Key, Octets.Wrap(Encoding.UTF8.GetBytes(string.Join('\n', lines))));
    }

    /// <summary>Reads a host's state from its feed. A missing or malformed item confirms nothing.</summary>
    public static AppliedConfiguration Read(Feed feed)
    {
        if (feed.Content.Find(Key) is not { } value)
            return None;
        var lines = Encoding.UTF8.GetString(value.Span).Split('\n');
        var head = lines[0].Split(' ');
        if (
            !Guid.TryParseExact(head[0], "N", out var cluster)
            || head[1..].Select(ParseHex).ToList() is not [{ } version, { } rules, { } revocations, { } networks, ..]
        )
        {
            return None;
        }

        var failures =
            from line in lines.Skip(1)
            let fields = line.Split('\t', 3)
            where fields.Length == 3 && ParseHex(fields[0]) <= (ulong)ConfigurationPart.Networks
            select new ConfigurationFailure((ConfigurationPart)ParseHex(fields[0])!, fields[1], fields[2]);
        return new AppliedConfiguration(cluster, (long)version, new(rules, revocations, networks)).WithFailures(
            failures
        );

        static ulong? ParseHex(string text) =>
            ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var n) ? n : null;
    }
}
