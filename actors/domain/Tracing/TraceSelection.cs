using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Tracing;

/// <summary>The endpoints and addresses that the two arguments of a trace refer to.</summary>
/// <param name="Target">The target container, or null for a plain address.</param>
public sealed record TraceSelection(DirectoryEntry Source, Ip SourceAddress, DirectoryEntry? Target, Ip TargetAddress)
{
    private const int MaxListed = 8;

    private bool IsWithinNetwork =>
        Target is null ? Source.Addresses.Any(a => a.Prefix.Contains(TargetAddress)) : Target.Network == Source.Network;

    /// <summary>
    /// Selects one pair of endpoints. Joined endpoints are preferred, then a pair in the same network. An address as
    /// an argument selects the address family, which is otherwise IPv4 if both ends have it.
    /// </summary>
    /// <param name="find">Returns the endpoints that have a name or an address.</param>
    public static (TraceSelection? Selection, Refusal? Refusal) Select(
        string from,
        string to,
        Func<string, ImmutableArray<DirectoryEntry>> find
    )
    {
        if (from.Length == 0 || to.Length == 0)
            return Refuse(RefusalCodes.RequestInvalid, "a trace needs a source and a target. Specify both.");
        var (fromAddress, toAddress) = (ParseAddress(from), ParseAddress(to));
        if (toAddress is { } address && !IsTraceable(address))
        {
            return Refuse(
                RefusalCodes.AddressInvalid,
                $"cannot trace to {address}. Specify a unicast address that is neither loopback nor link-local."
            );
        }

        var (sources, targets) = (PreferJoined(find(from)), PreferJoined(find(to)));
        if (sources.Count == 0 || (targets.Count == 0 && toAddress is null))
        {
            return Refuse(
                RefusalCodes.EndpointUnknown,
                $"no container has the name or address '{(sources.Count == 0 ? from : to)}'. List containers with "
                    + "'ipvlanctl endpoint ls --all-hosts'."
            );
        }

        var isSourceUnaddressed = sources.All(e => !e.AllAddresses.Any());
        if (isSourceUnaddressed || (targets.Count > 0 && targets.All(e => !e.AllAddresses.Any())))
        {
            return Refuse(
                RefusalCodes.AddressInvalid,
                $"'{(isSourceUnaddressed ? from : to)}' has no address, for example because it is waiting for a DHCP "
                    + "lease. Run 'ipvlanctl status' on its host."
            );
        }

        // An alias can have thousands of endpoints, so do not form all pairs.
        if ((long)sources.Count * targets.Count > MaxListed * MaxListed * MaxListed)
            return sources.Count > targets.Count ? Ambiguous(from, sources) : Ambiguous(to, targets);
        var pairs = sources
            .SelectMany(_ => targets.DefaultIfEmpty(), (source, target) => Pair(source, fromAddress, target, toAddress))
            .OfType<TraceSelection>()
            .ToList();
        if (pairs.Count == 0)
        {
            return Refuse(
                RefusalCodes.AddressInvalid,
                $"'{from}' and '{to}' have no address family in common. Specify two IPv4 or two IPv6 ends."
            );
        }

        pairs.RemoveAll(p => p.Source.Equals(p.Target));
        if (pairs.Exists(p => p.IsWithinNetwork))
            pairs.RemoveAll(p => !p.IsWithinNetwork);
        return pairs switch
        {
            [] => Refuse(RefusalCodes.RequestInvalid, $"'{from}' and '{to}' are the same endpoint. Specify another."),
            [var only] => (only, null),
            _ when pairs.DistinctBy(p => p.Source).Skip(1).Any() => Ambiguous(from, pairs.Select(p => p.Source)),
            _ => Ambiguous(to, pairs.Select(p => p.Target!)),
        };
    }

    /// <summary>Returns whether a probe may be sent to the address.</summary>
    public static bool IsTraceable(Ip address) =>
        address is { IsUnspecified: false, IsLoopback: false, IsMulticast: false, IsLinkLocal: false }
        && address is not { IsV4: true, Low: uint.MaxValue }
        && !(address is { IsV6: true, High: 0 } && address.Low >> 32 == ushort.MaxValue); // IPv4-mapped

    private static Ip? ParseAddress(string text) => Ip.TryParse(text, out var address) ? address : null;

    private static List<DirectoryEntry> PreferJoined(ImmutableArray<DirectoryEntry> entries) =>
        entries.Any(e => e.IsJoined) ? [.. entries.Where(e => e.IsJoined)] : [.. entries];

    private static TraceSelection? Pair(DirectoryEntry source, Ip? fromAddress, DirectoryEntry? target, Ip? toAddress)
    {
        var pairs =
            from own in source.Addresses
            where fromAddress is null || own.Address == fromAddress
            from peer in toAddress is { } given ? [given] : target!.Addresses.Select(a => a.Address)
            where own.Address.Family == peer.Family
            orderby peer.IsV6, !own.Prefix.Contains(peer)
            select new TraceSelection(source, own.Address, target, peer);
        return pairs.FirstOrDefault();
    }

    private static (TraceSelection?, Refusal?) Ambiguous(string text, IEnumerable<DirectoryEntry> entries)
    {
        var all = entries.Distinct().ToList();
        var listed = all.Select(e => $"{e.DisplayName} {(e.Addresses is [var first, ..] ? first.Address : default)}")
            .Order(StringComparer.Ordinal)
            .Take(MaxListed);
        return Refuse(
            RefusalCodes.ReferenceAmbiguous,
            $"'{text}' matches {all.Count} endpoints ({string.Join(", ", listed)}"
                + $"{(all.Count > MaxListed ? ", ..." : "")}). Specify one by its address."
        );
    }

    private static (TraceSelection?, Refusal?) Refuse(string code, string text) => (null, new(code, text));
}
