namespace IpvlanActors.Domain.Nat;

/// <summary>Declares the <c>nat_allow</c> option, which lists the exceptions of <c>nat=only</c>.</summary>
public static class NatAllowOption
{
    private const string Key = "nat_allow";

    public static NetworkOption Option { get; } =
        new(Key, "Addresses and prefixes that may reach every port despite nat=only, separated by commas")
        {
            Effect = ChangeEffect.Immediate,
            Placeholder = "PREFIX",
            DefaultText = "none",
            ValidateText = (_, value) => Split(value).Select(CheckSyntax).FirstOrDefault(r => r is not null),
        };

    public static IEnumerable<Prefix> GetAll(NetworkSpec spec) =>
        Split(Option.GetValue(spec.Options)).Select(Parse).OfType<Prefix>().Distinct();

    internal static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options)
    {
        if (Option.GetValue(options).Length > 0 && !NetworkOptions.IsOnlyNat(options))
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Option.Format(options)}: it requires nat=only. Set that, or remove {Key}."
            );
        }
    }

    private static Refusal? CheckSyntax(string text) =>
        Parse(text) is { IsDefault: false }
            ? null
            : new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Key}: '{text}' is not valid. Use addresses, or prefixes without host bits, as in "
                    + "192.0.2.7,198.51.100.0/24. To allow every machine, use nat=full."
            );

    private static string[] Split(string value) =>
        value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static Prefix? Parse(string text) =>
        Ip.TryParse(text, out var address) ? Prefix.Single(address)
        : Prefix.TryParseExact(text, out var prefix) ? prefix
        : null;
}
