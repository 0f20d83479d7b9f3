namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Reads subnets and finds for each gateway, range and auxiliary address the subnet that it belongs to, as Docker's
/// command line does: by containment, not by position.
/// </summary>
internal static class SubnetReader
{
    private static readonly Prefix[] UnassignablePrefixes =
    [
        Prefix.Parse("0.0.0.0/8"),
        Prefix.Parse("127.0.0.0/8"),
        Prefix.Parse("169.254.0.0/16"),
        Prefix.Parse("224.0.0.0/3"),
        Prefix.Parse("::/8"),
        Prefix.Parse("fe80::/10"),
        Prefix.Parse("ff00::/8"),
    ];

    private static readonly ImmutableSortedDictionary<string, Ip> NoReservations = ImmutableSortedDictionary<
        string,
        Ip
    >.Empty;

    public static ImmutableArray<SubnetSpec> Read(NetworkRequest request, bool noGateway, List<Refusal> refusals)
    {
        var prefixes = ReadPrefixes(request.Subnets, refusals);
        var offSubnet = request.Gateways.Where(g => IsOffSubnetGateway(g, request.Options, prefixes)).ToList();
        var gateways = Assign(
            [.. request.Gateways.Except(offSubnet)],
            "--gateway",
            RefusalCodes.GatewayInvalid,
            prefixes,
            ReadAddress,
            request.Options,
            refusals,
            extraAdvice: ", or use '-o gateway=onlink' for a gateway outside the subnet"
        );
        AssignOffSubnetGateways(offSubnet, gateways, prefixes, refusals);
        var ranges = Assign(
            request.Ranges,
            "--ip-range",
            RefusalCodes.RangeInvalid,
            prefixes,
            ReadRange,
            request.Options,
            refusals
        );
        var reserved = ReadReserved(request.AuxAddresses, prefixes, refusals);
        if (noGateway && !request.Gateways.IsEmpty)
        {
            refusals.Add(
                new(
                    RefusalCodes.GatewayInvalid,
                    $"gateway=none cannot be combined with --gateway {string.Join(", ", request.Gateways)}. Remove one "
                        + "of the two options."
                )
            );
        }

        var subnets = prefixes
            .All.Select(p =>
                CreateSubnet(
                    p,
                    gateways.TryGetValue(p, out var gateway) ? gateway : null,
                    ranges.TryGetValue(p, out var range) ? range : null,
                    reserved.GetValueOrDefault(p, ImmutableSortedDictionary<string, Ip>.Empty),
                    noGateway
                )
            )
            .ToImmutableArray();
        foreach (var subnet in subnets)
            CheckUsable(subnet, gateways.ContainsKey(subnet.Prefix), refusals);
        return subnets;
    }

    /// <summary>Creates the specification of a subnet allocated from a default pool.</summary>
    public static SubnetSpec CreateDefault(Prefix pool, bool noGateway) =>
        CreateSubnet(pool, null, null, ImmutableSortedDictionary<string, Ip>.Empty, noGateway) with
        {
            IsDefault = true,
        };

    private static SubnetSpec CreateSubnet(
        Prefix prefix,
        Ip? gateway,
        AddressRange? range,
        ImmutableSortedDictionary<string, Ip> reserved,
        bool noGateway
    )
    {
        var subnet = new SubnetSpec(prefix, gateway, range, reserved, IsDefault: false);
        // Point-to-point (/31, /127) and single-address subnets have no room for a gateway (RFC 3021, RFC 6164).
        if (gateway is not null || noGateway || prefix.HostBits < 2)
            return subnet;
        var first = subnet.FirstUsable;
        var taken = reserved.Values.ToHashSet();
        while (taken.Contains(first))
            first = first.Offset(1);
        return subnet.IsUsable(first) ? subnet with { Gateway = first } : subnet;
    }

    internal static DisjointPrefixSet ReadPrefixes(ImmutableArray<string> texts, List<Refusal> refusals)
    {
        var prefixes = new DisjointPrefixSet();
        foreach (var text in texts)
        {
            if (!Prefix.TryParse(text, out var prefix))
            {
                refusals.Add(
                    new(
                        RefusalCodes.SubnetInvalid,
                        $"invalid --subnet {text}. Use CIDR notation, such as 192.168.1.0/24 or 2001:db8::/64."
                    )
                );
            }
            else if (prefix.IsDefault || UnassignablePrefixes.FirstOrDefault(prefix.Overlaps) is { Length: > 0 })
            {
                refusals.Add(
                    new(
                        RefusalCodes.SubnetInvalid,
                        $"invalid --subnet {text}: it includes unspecified, loopback, link-local or multicast "
                            + "addresses. Use a unicast prefix."
                    )
                );
            }
            else if (prefixes.FindOverlapping(prefix) is { } other)
            {
                refusals.Add(
                    new(
                        RefusalCodes.SubnetsOverlap,
                        $"--subnet {text} overlaps {other} in the same network: multiple overlapping subnet "
                            + "configuration is not supported. Use non-overlapping subnets."
                    )
                );
            }
            else
            {
                prefixes.Add(prefix);
            }
        }

        return prefixes;
    }

    private delegate (T Value, Ip Anchor, string? Problem) Reader<T>(string text, DisjointPrefixSet prefixes);

    /// <summary>Parses each value and assigns it to the subnet that contains it, allowing one per subnet.</summary>
    /// <param name="extraAdvice">Additional advice for the error when no subnet matches.</param>
    private static Dictionary<Prefix, T> Assign<T>(
        ImmutableArray<string> texts,
        string flag,
        string code,
        DisjointPrefixSet prefixes,
        Reader<T> read,
        ImmutableSortedDictionary<string, string> options,
        List<Refusal> refusals,
        string extraAdvice = ""
    )
    {
        var assigned = new Dictionary<Prefix, T>();
        foreach (var text in texts)
        {
            var (value, anchor, problem) = read(text, prefixes);
            if (problem is not null)
            {
                refusals.Add(new(code, $"{flag} {text}: {problem}."));
            }
            else if (prefixes.FindContaining(anchor) is not { } subnet)
            {
                var advice = LanAddressing.IsUsed(options, anchor.Family)
                    ? $"the LAN configures {anchor.Family.Name()} on this network. Remove {flag}"
                    : $"no matching subnet. Add a subnet that contains it{extraAdvice}";
                refusals.Add(new(code, $"{flag} {text}: {advice}."));
            }
            else if (!assigned.TryAdd(subnet, value))
            {
                refusals.Add(
                    new(
                        code,
                        $"{flag} {text}: subnet {subnet} already has {flag} {assigned[subnet]}. Specify only one per "
                            + "subnet."
                    )
                );
            }
        }

        return assigned;
    }

    /// <summary>
    /// Returns whether the gateway is outside all subnets and allowed to be. An IPv6 link-local gateway is always
    /// allowed. Others require <c>gateway=onlink</c>, to catch typos.
    /// </summary>
    private static bool IsOffSubnetGateway(
        string text,
        ImmutableSortedDictionary<string, string> options,
        DisjointPrefixSet prefixes
    ) =>
        Ip.TryParse(text, out var gateway)
        && prefixes.FindContaining(gateway) is null
        && (
            gateway is { IsV6: true, IsLinkLocal: true }
            || NetworkOptions.Gateway.GetValue(options) == NetworkOptions.OnLink
        );

    /// <summary>Assigns each off-subnet gateway to all subnets of its family that have no gateway.</summary>
    private static void AssignOffSubnetGateways(
        List<string> texts,
        Dictionary<Prefix, Ip> gateways,
        DisjointPrefixSet prefixes,
        List<Refusal> refusals
    )
    {
        foreach (var text in texts)
        {
            var gateway = Ip.Parse(text);
            var served = prefixes.All.Where(p => p.Family == gateway.Family && !gateways.ContainsKey(p)).ToList();
            foreach (var subnet in served)
                gateways.Add(subnet, gateway);
            if (served.Count == 0)
            {
                refusals.Add(
                    new(
                        RefusalCodes.GatewayInvalid,
                        $"--gateway {text}: there is no {gateway.Family.Name()} --subnet without a gateway. Specify "
                            + "only one per subnet."
                    )
                );
            }
        }
    }

    private static (Ip Value, Ip Anchor, string? Problem) ReadAddress(string text, DisjointPrefixSet prefixes) =>
        Ip.TryParse(text, out var ip)
            ? (ip, ip, null)
            : (default, default, "must be an IP address, such as 192.168.1.1 or 2001:db8::1");

    private static (AddressRange Value, Ip Anchor, string? Problem) ReadRange(string text, DisjointPrefixSet prefixes)
    {
        if (!Prefix.TryParse(text, out var range))
            return ReadFirstAndLast(text, prefixes);
        if (!Prefix.TryParseExact(text, out _))
            return (default, default, $"it has host bits set; it should be {range}");
        return prefixes.FindFirstWithin(range) is { } smaller && smaller != range
            ? (default, default, $"CIDR block is bigger than its parent subnet {smaller}")
            : (AddressRange.FromPrefix(range), range.First, null);
    }

    private static (AddressRange, Ip, string?) ReadFirstAndLast(string text, DisjointPrefixSet prefixes)
    {
        const string Syntax =
            "must be a CIDR prefix, such as 192.168.1.128/25, or two addresses in ascending order, such as "
            + "192.168.1.50-192.168.1.70";
        if (AddressRange.Parse(text) is not { } range)
            return (default, default, Syntax);
        return prefixes.FindContaining(range.First) is { } subnet && !subnet.Contains(range.Last)
            ? (default, default, $"it ends outside subnet {subnet}")
            : (range, range.First, null);
    }

    private static Dictionary<Prefix, ImmutableSortedDictionary<string, Ip>> ReadReserved(
        ImmutableArray<KeyValuePair<string, string>> texts,
        DisjointPrefixSet prefixes,
        List<Refusal> refusals
    )
    {
        var reserved = new Dictionary<Prefix, ImmutableSortedDictionary<string, Ip>>();
        var (names, taken) = (new HashSet<string>(StringComparer.Ordinal), new HashSet<Ip>());
        foreach (var (name, text) in texts)
        {
            var argument = $"--aux-address {name}={text}";
            if (name.Length == 0 || !names.Add(name))
            {
                refusals.Add(
                    new(
                        RefusalCodes.AuxAddressInvalid,
                        $"{argument}: the name is empty or already in use. Give each auxiliary address a unique name."
                    )
                );
            }
            else if (!Ip.TryParse(text, out var ip))
            {
                refusals.Add(new(RefusalCodes.AuxAddressInvalid, $"{argument}: '{text}' is not an IP address."));
            }
            else if (prefixes.FindContaining(ip) is not { } subnet)
            {
                refusals.Add(new(RefusalCodes.AuxAddressInvalid, $"{argument}: no matching subnet. Add its subnet."));
            }
            else if (!taken.Add(ip))
            {
                refusals.Add(
                    new(RefusalCodes.AuxAddressInvalid, $"{argument}: {ip} is already reserved under another name.")
                );
            }
            else
            {
                reserved[subnet] = reserved.GetValueOrDefault(subnet, NoReservations).Add(name, ip);
            }
        }

        return reserved;
    }

    private static void CheckUsable(SubnetSpec subnet, bool gatewayGiven, List<Refusal> refusals)
    {
        if (
            gatewayGiven
            && subnet.Gateway is { } gateway
            && subnet.Prefix.Contains(gateway)
            && !subnet.IsUsable(gateway)
        )
        {
            refusals.Add(
                new(
                    RefusalCodes.GatewayInvalid,
                    $"--gateway {gateway} is the {(gateway == subnet.Prefix.First ? "network" : "broadcast")} address "
                        + $"of {subnet.Prefix}. Use an address from {subnet.FirstUsable} to {subnet.LastUsable}."
                )
            );
        }

        foreach (
            var (name, address) in subnet.Reserved.Where(r => r.Value == subnet.Gateway || !subnet.IsUsable(r.Value))
        )
        {
            refusals.Add(
                new(
                    RefusalCodes.AuxAddressInvalid,
                    $"--aux-address {name}={address} is already reserved as the gateway, network or broadcast address "
                        + $"of {subnet.Prefix}. Remove the option."
                )
            );
        }
    }
}
