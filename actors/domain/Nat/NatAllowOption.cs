using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Nat;

/// <summary>Declares the <c>nat_allow</c> option, which lists the exceptions to a NAT network's isolation.</summary>
public static class NatAllowOption
{
    private const string Key = "nat_allow";

    public static NetworkOption Option { get; } =
        new(Key, "Addresses, prefixes and networks that may reach every port despite NAT, separated by commas")
        {
            Effect = ChangeEffect.Immediate,
            Placeholder = "SOURCE",
            DefaultText = "none",
            ValidateText = (_, value) => Split(value).Select(CheckSyntax).FirstOrDefault(r => r is not null),
        };

    public static IEnumerable<Prefix> GetPrefixes(NetworkSpec spec) =>
        Split(Option.GetValue(spec.Options)).Select(Parse).OfType<Prefix>().Distinct();

    /// <summary>Returns the names of networks, which need not exist yet.</summary>
    public static IEnumerable<string> GetNames(NetworkSpec spec) =>
        Split(Option.GetValue(spec.Options)).Where(IsName).Distinct();

    /// <summary>Describes the names that admit no containers, such as a misspelt one.</summary>
    public static IEnumerable<string> FindIneffectiveNames(NetworkSpec spec, PolicyInput known) =>
        from name in GetNames(spec).Where(name => name != spec.Name)
        let named = known.Names.Where(n => n.Name == name).Select(n => known.Networks.All[n.Network])
        let reason = named.FirstOrDefault() switch
        {
            null => "does not exist",
            { Name: var own } when own != name =>
                $"has that name only in Docker. Use {Key}={own} until it is re-created, or create it again with "
                    + $"'name: {name}' in Compose or -o network={name}",
            { Internal: true } => "is internal",
            { Subnets.IsEmpty: true } => "has no fixed subnet",
            _ => null,
        }
        where reason is not null
        select $"nat_allow of network {spec.Name} has no effect for network {name}, which {reason}";

    internal static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options)
    {
        if (Option.GetValue(options).Length > 0 && !NetworkOptions.Nat.IsEnabled(options))
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Option.Format(options)}: it requires nat=on. Set that, or remove {Key}."
            );
        }
    }

    private static Refusal? CheckSyntax(string text) =>
        Parse(text) is not null || IsName(text)
            ? null
            : new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Key}: '{text}' is not valid. Use addresses, prefixes without host bits or network "
                    + "names, as in 192.0.2.7,198.51.100.0/24,monitoring."
            );

    /// <summary>Takes digits with dots for a mistyped address, although a network may have that name.</summary>
    private static bool IsName(string text) =>
        NetworkSpecReader.IsValidName(text)
        && !(text.Contains('.') && text.All(c => char.IsAsciiDigit(c) || c is '.' or '-'));

    private static string[] Split(string value) =>
        value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static Prefix? Parse(string text) =>
        Ip.TryParse(text, out var address) ? Prefix.Single(address)
        : Prefix.TryParseExact(text, out var prefix) ? prefix
        : null;
}
