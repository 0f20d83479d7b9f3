using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>One end of a rule: a scope of addresses, a prefix, a network, or some endpoints of a network.</summary>
public sealed record Selector
{
    /// <summary>The forms of a selector, for help texts and errors.</summary>
    public const string Forms =
        "NETWORK, NETWORK/NAME, NETWORK/LABEL=VALUE, an address, a CIDR prefix, any@internet, any@outside or any";

    private Selector(string text) => Text = text;

    public static Selector Any { get; } = new("any");

    /// <summary>Every address that is not a container's. The '@' keeps it apart from the names of networks.</summary>
    public static Selector Outside { get; } = new("any@outside");

    /// <summary>The public addresses beyond the LAN.</summary>
    public static Selector Internet { get; } = new("any@internet");

    /// <summary>The canonical form. Selectors are stored and compared in it.</summary>
    public string Text { get; }

    public Prefix? Prefix { get; private init; }

    /// <summary>The network's name, or null if the selector matches addresses.</summary>
    public string? Network { get; private init; }

    /// <summary>A name in lower case or a label as <c>KEY=VALUE</c>, or null for the whole network.</summary>
    public string? Member { get; private init; }

    /// <summary>Whether <see cref="AddressScopes"/> defines the addresses.</summary>
    public bool IsScope => this == Outside || this == Internet;

    /// <summary>Whether the selector matches every address of a family, including those of containers.</summary>
    public bool IsEveryone => this == Any || Prefix is { IsDefault: true };

    /// <summary>Returns the selector, or null and the reason why the text is invalid.</summary>
    public static (Selector? Selector, string Error) Parse(string text)
    {
        if (Array.Find([Any, Outside, Internet], s => s.Text == text) is { } keyword)
            return (keyword, "");
        var (network, member) = text.Split('/', 2) is [var first, var rest] ? (first, rest) : (text, null);
        if (network.Contains(':', StringComparison.Ordinal) || IsDottedNumber(network))
            return ParseAddresses(text);
        if (!NameSyntax.IsValid(network) || (member is not null && !IsMember(member)))
            return (null, $"Use {Forms}.");
        return (For(network, member), "");
    }

    public static Selector For(string network, string? member = null)
    {
        if (member?.Contains('=', StringComparison.Ordinal) == false)
            member = member.ToLowerInvariant();
        return new(member is null ? network : $"{network}/{member}") { Network = network, Member = member };
    }

    public static Selector For(Prefix prefix) =>
        new(prefix.IsSingle ? prefix.First.ToString() : prefix.ToString()) { Prefix = prefix };

    /// <summary>Returns every value of <see cref="Member"/> that matches an endpoint.</summary>
    public static IEnumerable<string> GetMembers(DirectoryEntry endpoint) =>
        endpoint
            .Names.GetLookupNames(endpoint.Name)
            .Select(name => name.ToLowerInvariant())
            .Concat(endpoint.Names.Labels)
            .Distinct();

    public bool Equals(Selector? other) => Text == other?.Text;

    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => Text;

    private static bool IsDottedNumber(string text) =>
        text.Contains('.', StringComparison.Ordinal) && text.All(c => char.IsAsciiDigit(c) || c == '.');

    private static bool IsMember(string text) =>
        NameSyntax.IsLabel(text) || (text.Split('/') is { Length: <= 2 } parts && parts.All(NameSyntax.IsValid));

    private static (Selector? Selector, string Advice) ParseAddresses(string text) =>
        Ip.TryParse(text, out var address) ? ((Selector?)For(Addressing.Prefix.Single(address)), "")
        : Addressing.Prefix.TryParseExact(text, out var prefix) ? ((Selector?)For(prefix), "")
        : Addressing.Prefix.TryParse(text, out prefix) ? (null, $"It has host bits set. Use {prefix}, or one address.")
        : (null, "Use an address or a prefix, such as 192.0.2.53 or 10.0.0.0/8.");
}
