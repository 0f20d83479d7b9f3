using System.Text;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Parses a <see cref="NetworkRequest"/> into a <see cref="NetworkSpec"/>, or reports all validation errors. Each names
/// the input, the violated rule and the fix.
/// </summary>
public static class NetworkSpecReader
{
    /// <summary>The minimum MTU of IPv6 (RFC 8200). The kernel disables IPv6 on a link with a smaller one.</summary>
    internal const int MinIpv6Mtu = 1280;

    /// <returns>The spec, or null and at least one refusal.</returns>
    public static (NetworkSpec? Spec, ImmutableArray<Refusal> Refusals) Read(NetworkRequest request)
    {
        if (CheckLimits(request) is { } tooLarge)
            return (null, [tooLarge]);
        var refusals = new List<Refusal>();
        CheckName(request.Name, refusals);
        if (NatDefinition.LacksParent(request.Options, ReadParents(request.Options)))
            request = request with { Options = request.Options.SetItem(NetworkOptions.Parent.Key, ParentChoice.Auto) };
        var parents = ReadParents(request.Options);
        refusals.AddRange(NetworkOptionRules.Check(request.Options, parents));
        refusals.AddRange(NatOptionRules.Check(request, parents));
        refusals.AddRange(EncryptionOption.Check(request, parents));
        refusals.AddRange(DhcpOptionRules.Check(request, parents));
        refusals.AddRange(SlaacOptionRules.Check(request, parents));
        var subnets = SubnetReader.Read(request, NetworkOptions.IsGatewayDisabled(request.Options), refusals);
        refusals.AddRange(HostAddressOption.Check(request.Options, subnets));
        refusals.AddRange(ServiceAddressOption.Check(request, parents, subnets));
        CheckFamilies(request, refusals);
        if (request.Internal && parents.InContainer && !NetworkOptions.Nat.IsEnabled(request.Options))
        {
            refusals.Add(
                new(
                    RefusalCodes.OptionInvalid,
                    "--internal cannot be combined with parent_in=container, because an internal network uses a dummy "
                        + "interface on each host. Remove one of the two options."
                )
            );
        }

        var settings = ReadSettings(request.Options);
        CheckMtu(settings.Mtu, subnets, refusals);
        CheckBlockLengths(settings, subnets, refusals);
        if (refusals.Count > 0)
            return (null, [.. refusals]);

        var wantsDefault =
            request.Ipv4
            && !subnets.Any(s => s.Prefix.Family == IpFamily.V4)
            && !LanAddressing.IsUsed(request.Options, IpFamily.V4);
        return (
            new NetworkSpec(
                request.Name,
                ReadMode(request.Options),
                ReadFlag(request.Options),
                request.Internal,
                parents,
                ServiceAddressOption.Reserve(subnets, request.Options),
                wantsDefault,
                settings,
                request.Options.SetItems(
                    request.Options.Select(o =>
                        KeyValuePair.Create(o.Key, NetworkOptions.Find(o.Key)!.GetStoredValue(o.Value))
                    )
                ),
                request.Labels
            ),
            []
        );
    }

    /// <summary>Returns <see cref="NetworkSpec.ParentLinkType"/>. An invalid value counts as the default.</summary>
    public static LinkType? ReadParentLinkType(ImmutableSortedDictionary<string, string> options) =>
        NetworkSpec.GetParentLinkType(options, ReadMode(options), ReadFlag(options));

    internal static IpvlanMode ReadMode(ImmutableSortedDictionary<string, string> options) =>
        Enum.TryParse(NetworkOptions.Mode.GetValue(options), true, out IpvlanMode mode) ? mode : IpvlanMode.L2;

    internal static IpvlanFlag ReadFlag(ImmutableSortedDictionary<string, string> options) =>
        Enum.TryParse(NetworkOptions.Flag.GetValue(options), true, out IpvlanFlag flag) ? flag : IpvlanFlag.Bridge;

    internal static ParentChoice ReadParents(ImmutableSortedDictionary<string, string> options) =>
        new(
            NetworkOptions.Parent.GetRawValue(options) ?? "",
            options
                .Where(o => NetworkOptions.ParentAt.MatchesName(o.Key))
                .ToImmutableSortedDictionary(
                    o => o.Key[(o.Key.IndexOf('@', StringComparison.Ordinal) + 1)..],
                    o => o.Value,
                    StringComparer.Ordinal
                )
        )
        {
            InContainer = NetworkOptions.ParentIn.GetValue(options) == "container",
        };

    private static NetworkSettings ReadSettings(ImmutableSortedDictionary<string, string> options) =>
        new(
            NetworkOptions.Mtu.GetNumber(options),
            NetworkOptions.BlockSize.GetNumber(options),
            NetworkOptions.BlockSize6.GetNumber(options),
            NetworkOptions.Originate.GetValue(options) == "always"
        );

    /// <summary>Returns an error if the request exceeds <see cref="InputLimits"/>, or null otherwise.</summary>
    public static Refusal? CheckLimits(NetworkRequest request)
    {
        if (request.Name.Length > InputLimits.MaxTextLength)
        {
            return new(
                RefusalCodes.NameInvalid,
                $"network name is too long: {request.Name.Length} characters (maximum "
                    + $"{InputLimits.MaxNetworkNameLength})."
            );
        }

        (string What, int Count)[] lists =
        [
            ("--subnet", request.Subnets.Length),
            ("--gateway", request.Gateways.Length),
            ("--ip-range", request.Ranges.Length),
            ("--aux-address", request.AuxAddresses.Length),
            ("options (-o)", request.Options.Count),
            ("--label", request.Labels.Count),
        ];
        foreach (var (listName, count) in lists)
        {
            if (count > InputLimits.MaxNetworkListItems)
            {
                return new(
                    RefusalCodes.RequestInvalid,
                    $"{listName}: too many values for network {request.Name}: {count} (maximum "
                        + $"{InputLimits.MaxNetworkListItems}). Split it into several networks."
                );
            }
        }

        var texts = request
            .Options.Concat(request.Labels)
            .Concat(request.AuxAddresses)
            .SelectMany(pair => new[] { pair.Key, pair.Value })
            .Concat(request.Subnets)
            .Concat(request.Gateways)
            .Concat(request.Ranges);
        var bytes = texts.Sum(t => (long)Encoding.UTF8.GetByteCount(t));
        return bytes <= InputLimits.MaxNetworkBytes
            ? null
            : new(
                RefusalCodes.RequestInvalid,
                $"the options, labels and addresses of network {request.Name} total {bytes} bytes (maximum "
                    + $"{InputLimits.MaxNetworkBytes}, because every host stores them). Shorten the labels, or store "
                    + "large values elsewhere."
            );
    }

    /// <summary>Adds the default subnet that the registry allocated.</summary>
    public static NetworkSpec WithDefaultSubnet(this NetworkSpec spec, Prefix pool)
    {
        var subnet = SubnetReader.CreateDefault(pool, NetworkOptions.IsGatewayDisabled(spec.Options));
        return spec with { Subnets = spec.Subnets.Insert(0, subnet), WantsDefaultSubnet = false };
    }

    internal static bool IsValidName(string name) =>
        name.Length is > 0 and <= InputLimits.MaxNetworkNameLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-');

    private static void CheckName(string name, List<Refusal> refusals)
    {
        if (!IsValidName(name))
        {
            refusals.Add(
                new(
                    RefusalCodes.NameInvalid,
                    $"invalid network name '{name}'. It must consist of 1 to {InputLimits.MaxNetworkNameLength} "
                        + "letters, digits, '_', '.' or '-', and start with a letter or digit."
                )
            );
        }
    }

    private static void CheckFamilies(NetworkRequest request, List<Refusal> refusals)
    {
        if (request.Ipv4)
            return;
        if (request.Subnets.IsEmpty && !LanAddressing.IsUsed(request.Options, IpFamily.V6))
        {
            refusals.Add(
                new(RefusalCodes.NoFamily, "--ipv4=false requires an IPv6 subnet. Add --subnet with an IPv6 prefix.")
            );
        }

        foreach (var subnet in request.Subnets.Where(s => Prefix.TryParse(s, out var p) && p.Family == IpFamily.V4))
        {
            refusals.Add(
                new(
                    RefusalCodes.NoFamily,
                    $"--ipv4=false cannot be combined with IPv4 subnet {subnet}. Remove one of the two options."
                )
            );
        }
    }

    private static void CheckMtu(int? mtu, ImmutableArray<SubnetSpec> subnets, List<Refusal> refusals)
    {
        if (mtu < MinIpv6Mtu && subnets.Any(s => s.Prefix.Family == IpFamily.V6))
        {
            refusals.Add(
                new(
                    RefusalCodes.OptionInvalid,
                    $"mtu={mtu} is too small for a network with an IPv6 subnet. It must be at least {MinIpv6Mtu}."
                )
            );
        }
    }

    private static void CheckBlockLengths(
        NetworkSettings settings,
        ImmutableArray<SubnetSpec> subnets,
        List<Refusal> refusals
    )
    {
        foreach (var subnet in subnets)
        {
            var v4 = subnet.Prefix.Family == IpFamily.V4;
            var length = v4 ? settings.BlockLength4 : settings.BlockLength6;
            if (length < subnet.Prefix.Length)
            {
                var option = v4 ? NetworkOptions.BlockSize : NetworkOptions.BlockSize6;
                refusals.Add(
                    new(
                        RefusalCodes.OptionInvalid,
                        $"{option.Key}={length} would make a block larger than subnet {subnet.Prefix}. The prefix "
                            + $"length must be at least {subnet.Prefix.Length}."
                    )
                );
            }
        }
    }
}

/// <summary>An unvalidated network definition from any API.</summary>
public sealed record NetworkRequest
{
    public required string Name { get; init; }

    public ImmutableArray<string> Subnets { get; init; } = [];

    public ImmutableArray<string> Gateways { get; init; } = [];

    public ImmutableArray<string> Ranges { get; init; } = [];

    public ImmutableArray<KeyValuePair<string, string>> AuxAddresses { get; init; } = [];

    public bool Internal { get; init; }

    public bool Ipv4 { get; init; } = true;

    /// <summary>Whether to allocate an IPv6 subnet from a default pool if none is specified.</summary>
    public bool Ipv6 { get; init; }

    public ImmutableSortedDictionary<string, string> Options { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    public ImmutableSortedDictionary<string, string> Labels { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;
}
