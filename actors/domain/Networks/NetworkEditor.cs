namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Computes the next revision of a network. The result passes the same validation as a new network. Removing something
/// that the network does not have is an error, because it is usually a typo.
/// </summary>
public static class NetworkEditor
{
    /// <returns>The next revision, or null and at least one refusal.</returns>
    public static (NetworkSpec? Spec, ImmutableArray<Refusal> Refusals) Apply(NetworkSpec current, NetworkChange change)
    {
        var refusals = new List<Refusal>();
        var request = change.Definition is { } definition
            ? Complete(definition, current, refusals)
            : Edit(current, change, refusals);
        if (refusals.Count > 0)
            return (null, [.. refusals]);
        var (next, invalid) = NetworkSpecReader.Read(request);
        if (next is null)
            return (null, invalid);
        next = NatDefinition.CarryOver(current, next);
        if (SpecChange.Between(current, next).FirstOrDefault(c => c.Effect == ChangeEffect.Never) is { } refused)
        {
            var text =
                $"cannot change {refused.Subject} of network {current.Name}. Remove the network and create it again.";
            return (null, [new(RefusalCodes.OptionInvalid, text)]);
        }

        var defaults = current.Subnets.Where(s => s.IsDefault).Select(s => s.Prefix).ToList();
        return (
            next with
            {
                Subnets = [.. next.Subnets.Select(s => s with { IsDefault = defaults.Contains(s.Prefix) })],
                Revision = current.Revision + 1,
            },
            []
        );
    }

    /// <summary>Returns a warning for each <c>parent@HOST</c> option that names no known host.</summary>
    public static ImmutableArray<string> FindUnknownHosts(NetworkSpec spec, IEnumerable<string> hostNames) =>
        [
            .. spec
                .Parents.ByHost.Keys.Where(key => !hostNames.Any(name => HostNames.Match(key, name)))
                .Select(host =>
                    $"option parent@{host} has no effect until a host named {host} joins the cluster. List the hosts "
                    + "with 'ipvlanctl cluster status'."
                ),
        ];

    private static NetworkRequest Complete(NetworkRequest definition, NetworkSpec current, List<Refusal> refusals)
    {
        if (definition.Name != current.Name || definition.Internal != current.Internal)
        {
            refusals.Add(
                new(
                    RefusalCodes.NetworkDiffers,
                    $"cannot change {(definition.Name == current.Name ? "'internal'" : "the name")} of network "
                        + $"{current.Name}. Remove the network and create it again."
                )
            );
        }

        var named = definition.Subnets.Select(GetFamily).ToList();
        var kept = ImmutableArray.CreateBuilder<string>();
        foreach (var (family, isEnabled) in new[] { (IpFamily.V4, definition.Ipv4), (IpFamily.V6, definition.Ipv6) })
        {
            if (!isEnabled || named.Contains(family) || LanAddressing.IsUsed(definition.Options, family))
                continue;
            kept.AddRange(current.GetSubnets(family).Select(s => s.Prefix.ToString()));
            if (current.GetSubnets(family).Any())
                continue;
            refusals.Add(
                new(
                    RefusalCodes.NoFamily,
                    $"cannot enable {family.Name()} on existing network {current.Name} without a subnet. Specify an "
                        + $"{family.Name()} subnet, or disable {family.Name()}."
                )
            );
        }

        // Keep the current order, which would otherwise count as a change.
        var order = current.Subnets.Select(s => s.Prefix.ToString()).ToList();
        var isFirst = kept.Count > 0 && order[0] == kept[0];
        return definition with
        {
            Subnets = isFirst ? [.. kept, .. definition.Subnets] : [.. definition.Subnets, .. kept],
            Options = Protection
                .FindOmitted(current.Options, definition.Options)
                .Aggregate(definition.Options, (all, o) => all.Add(o.Key, o.GetRawValue(current.Options)!)),
        };
    }

    private static NetworkRequest Edit(NetworkSpec current, NetworkChange change, List<Refusal> refusals)
    {
        var add = change.Add;
        var options = EditOptions(current, change, refusals);
        var subnets = EditSubnets(current, change, refusals);
        var remaining = (current with { Subnets = subnets, Options = options }).ToRequest();
        var existing = subnets.Select(s => s.Prefix).ToList();
        ImmutableArray<string> prefixes =
        [
            .. remaining.Subnets,
            .. add.Subnets.Where(text => !Prefix.TryParse(text, out var prefix) || !existing.Contains(prefix)),
        ];
        if (prefixes.IsEmpty && !LanAddressing.IsUsed(current.Options) && !LanAddressing.IsUsed(options))
        {
            refusals.Add(
                new(
                    RefusalCodes.SubnetInvalid,
                    $"cannot remove the last subnet of network {current.Name}. Add another one, or remove the network."
                )
            );
        }

        ReportUnknown(
            current,
            RefusalCodes.RequestInvalid,
            "label",
            change.RemoveLabels,
            current.Labels.Keys,
            refusals
        );
        return remaining with
        {
            Subnets = prefixes,
            Gateways = [.. remaining.Gateways.Union(add.Gateways)],
            Ranges = remaining.Ranges.AddRange(add.Ranges),
            AuxAddresses = remaining.AuxAddresses.AddRange(add.AuxAddresses),
            Ipv4 = prefixes.Any(text => GetFamily(text) == IpFamily.V4) || current.UsesDhcp,
            Labels = current.Labels.RemoveRange(change.RemoveLabels).SetItems(add.Labels),
        };
    }

    private static ImmutableSortedDictionary<string, string> EditOptions(
        NetworkSpec current,
        NetworkChange change,
        List<Refusal> refusals
    )
    {
        var (removed, set) = (change.RemoveOptions.Select(GetKey).ToList(), change.Add.Options.Keys.Select(GetKey));
        ReportUnknown(
            current,
            RefusalCodes.OptionUnknown,
            "option",
            removed,
            current.Options.Keys.Select(GetKey),
            refusals
        );
        var replaced = removed.Concat(set).ToHashSet();
        return current
            .Options.RemoveRange(current.Options.Keys.Where(name => replaced.Contains(GetKey(name))))
            .SetItems(change.Add.Options);

        static string GetKey(string name) =>
            NetworkOptions.Find(name) is { } option && option != NetworkOptions.ParentAt ? option.Key : name;
    }

    /// <summary>Returns the subnets that remain, without the values that the change removes or replaces.</summary>
    private static ImmutableArray<SubnetSpec> EditSubnets(
        NetworkSpec current,
        NetworkChange change,
        List<Refusal> refusals
    )
    {
        var all = current.Subnets;
        var (subnets, ranges) = (Normalize(change.RemoveSubnets), Normalize(change.RemoveRanges));
        var (knownRanges, knownNames) = (current.ToRequest().Ranges, all.SelectMany(s => s.AuxAddresses.Keys));
        ReportUnknown(current, RefusalCodes.SubnetInvalid, "subnet", subnets, all.Select(s => $"{s.Prefix}"), refusals);
        ReportUnknown(current, RefusalCodes.RangeInvalid, "IP range", ranges, knownRanges, refusals);
        ReportUnknown(
            current,
            RefusalCodes.AuxAddressInvalid,
            "aux-address",
            change.RemoveAuxAddresses,
            knownNames,
            refusals
        );

        var names = change.RemoveAuxAddresses.Concat(change.Add.AuxAddresses.Select(a => a.Key)).ToList();
        return
        [
            .. all.Where(s => !subnets.Contains(s.Prefix.ToString()))
                .Select(s =>
                    s with
                    {
                        Gateway = change.Add.Gateways.Any(g => Replaces(g, s)) ? null : s.Gateway,
                        Range =
                            ranges.Contains($"{s.Range}")
                            || change.Add.Ranges.Any(r => IsIn(r.Split('/', '-')[0].Trim(), s))
                                ? null
                                : s.Range,
                        Reserved = s.Reserved.RemoveRange(names),
                    }
                ),
        ];

        // A gateway outside all subnets replaces the previous one of that kind.
        bool Replaces(string gateway, SubnetSpec subnet) =>
            IsIn(gateway, subnet)
            || (
                subnet.Gateway is { } old
                && !subnet.Prefix.Contains(old)
                && Ip.TryParse(gateway, out var ip)
                && ip.Family == old.Family
                && current.FindSubnet(ip) is null
                && !change.Add.Subnets.Any(text => Prefix.TryParse(text, out var added) && added.Contains(ip))
            );
    }

    private static void ReportUnknown(
        NetworkSpec spec,
        string code,
        string kind,
        IEnumerable<string> removed,
        IEnumerable<string> known,
        List<Refusal> refusals
    ) =>
        refusals.AddRange(
            removed
                .Except(known)
                .Select(text => new Refusal(
                    code,
                    $"cannot remove {kind} '{text}': network {spec.Name} does not have it. Check the value with "
                        + $"'ipvlanctl network inspect {spec.Name}'."
                ))
        );

    private static bool IsIn(string address, SubnetSpec subnet) =>
        Ip.TryParse(address, out var ip) && subnet.Prefix.Contains(ip);

    private static List<string> Normalize(ImmutableArray<string> prefixes) =>
        [.. prefixes.Select(text => AddressRange.Parse(text)?.ToString() ?? text)];

    private static IpFamily GetFamily(string text) =>
        text.Contains(':', StringComparison.Ordinal) ? IpFamily.V6 : IpFamily.V4;
}

/// <summary>An unvalidated change to a network from any API. <see cref="NetworkEditor"/> applies it.</summary>
public sealed record NetworkChange
{
    /// <summary>The complete new definition, or null to start from the current one.</summary>
    public NetworkRequest? Definition { get; private init; }

    /// <summary>
    /// The values to add. Each replaces the gateway or range of the same subnet, or the entry of the same name. The
    /// network's name and switches are not used.
    /// </summary>
    public NetworkRequest Add { get; init; } = new() { Name = "" };

    public ImmutableArray<string> RemoveSubnets { get; init; } = [];

    public ImmutableArray<string> RemoveRanges { get; init; } = [];

    /// <summary>The names of the reservations to remove.</summary>
    public ImmutableArray<string> RemoveAuxAddresses { get; init; } = [];

    /// <summary>The options to reset to their defaults.</summary>
    public ImmutableArray<string> RemoveOptions { get; init; } = [];

    public ImmutableArray<string> RemoveLabels { get; init; } = [];

    public IEnumerable<string> Removals =>
        [.. RemoveSubnets, .. RemoveRanges, .. RemoveAuxAddresses, .. RemoveOptions, .. RemoveLabels];

    /// <summary>Whether the change only records a runtime's use of the network, which no host has to enforce.</summary>
    public bool RecordsOnlyUse =>
        Definition is null
        && !Removals.Any()
        && Add
            is { Subnets: [], Gateways: [], Ranges: [], AuxAddresses: [], Options.IsEmpty: true, Labels.IsEmpty: false }
        && Add.Labels.Keys.All(NetworkUsers.IsUsageLabel);

    /// <summary>
    /// Makes a network match a definition. If that enables an address family without naming a subnet of it, the network
    /// keeps its subnets of that family. It also keeps the <see cref="Protection"/> that the definition omits.
    /// </summary>
    public static NetworkChange ReplaceWith(NetworkRequest definition) => new() { Definition = definition };
}
