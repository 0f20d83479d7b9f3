namespace IpvlanActors.Domain.Policy;

/// <summary>An unvalidated rule from any API. It stands for one <see cref="AllowRule"/> per port range.</summary>
/// <param name="Ports">The ports, or empty for all traffic. Commas or spaces separate several in one item.</param>
public sealed record RuleRequest(string From, string To, ImmutableArray<string> Ports)
{
    private const int QuotedLength = 80;

    private static readonly char[] Separators = [',', ' '];

    /// <summary>The addresses from which the endpoints may send. It replaces the destination and the ports.</summary>
    public string As { get; init; } = "";

    /// <summary>The number of rules.</summary>
    public int Count => Math.Max(1, SplitPorts().Count());

    /// <summary>Returns one text per port range. A blank item is kept, so that it cannot mean all traffic.</summary>
    public IEnumerable<string> SplitPorts() =>
        Ports.SelectMany(item => item.Split(Separators, StringSplitOptions.RemoveEmptyEntries).DefaultIfEmpty(item));

    /// <summary>Returns the rules, or adds at least one refusal.</summary>
    /// <param name="isRemoval">Whether to accept ambiguous ports, which cannot open anything then.</param>
    public ImmutableArray<AllowRule> Read(List<Refusal> refusals, bool isRemoval = false)
    {
        var known = refusals.Count;
        var (from, to) = (ReadSelector("from", From), As.Length > 0 ? ReadSelector("as", As) : ReadSelector("to", To));
        if (As.Length > 0 && (To.Length > 0 || !Ports.IsEmpty))
            Refuse("as", As, "A rule about source addresses has no destination or ports. Write two rules.");
        else if (As.Length > 0 && to is ({ Network: not null } or { IsScope: true }))
            Refuse("as", As, "Use an address, a CIDR prefix or any.");
        if (As.Length > 0 && from is { Network: null })
            Refuse("from", From, "A rule about source addresses applies to containers. Use NETWORK or NETWORK/NAME.");
        if (from?.Prefix is { } source && to?.Prefix is { } target && source.Family != target.Family)
            Refuse("to", To, $"It is in another address family than {from}. Use addresses of one family.");
        var ports = SplitPorts().DefaultIfEmpty("all").Select(p => (Text: p, Range: PortRange.Parse(p))).ToList();
        foreach (var (text, _) in ports.Where(p => p.Range is null))
        {
            Refuse(
                "port",
                text,
                "Use 1 to 65535, as in 443, 53/udp or 8000-8080, a protocol such as tcp, icmp, vrrp or proto/4, or all."
            );
        }

        if (!isRemoval && ports.TrueForAll(p => p.Range is not null) && FindAmbiguity(ports) is { } ambiguity)
            Refuse("ports", string.Join(' ', SplitPorts()), ambiguity);
        foreach (var item in Ports.Where(_ => !isRemoval))
        {
            if (ExplainSharedProtocol(item) is { } spellings)
                Refuse("ports", item, spellings);
        }

        return refusals.Count > known ? []
            : As.Length > 0 ? [new(from!, to!, null)]
            : [.. ports.Select(p => new AllowRule(from!, to!, p.Range))];

        Selector? ReadSelector(string field, string text)
        {
            var (selector, error) = Selector.Parse(text);
            if (selector is null)
                Refuse(field, text, error);
            return selector;
        }

        void Refuse(string field, string text, string fix)
        {
            var quoted = PrintableText.Sanitize(text.Length > QuotedLength ? text[..QuotedLength] + "..." : text);
            refusals.Add(new(RefusalCodes.RuleInvalid, $"invalid rule: {field} '{quoted}'. {fix}"));
        }
    }

    private static bool IsBare(string port) => port is [>= '0' and <= '9', ..] && !port.Contains('/');

    /// <summary>Explains a list such as <c>500,4500/udp</c>, whose protocol covers both ports in ufw.</summary>
    private static string? ExplainSharedProtocol(string item)
    {
        var ports = item.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var protocol = ports
            .Zip(ports.Skip(1))
            .Where(pair => IsBare(pair.First))
            .Select(pair => pair.Second.Split('/') is [_, var name] ? name.ToLowerInvariant() : null)
            .FirstOrDefault(name => name is "udp" or "sctp");
        return protocol is null || ports.Any(p => PortRange.Parse(p) is null)
            ? null
            : $"Give each port its protocol: write '{Spell(protocol)}' or '{Spell("tcp")}'.";

        string Spell(string name) => string.Join(',', ports.Select(p => IsBare(p) ? $"{p}/{name}" : p));
    }

    /// <summary>Explains a protocol that was probably meant to qualify a port, or returns null.</summary>
    private static string? FindAmbiguity(List<(string Text, PortRange? Range)> ports)
    {
        var protocols = ports.Select(p => p.Range!.Value).Where(p => p.IsEveryPort).Distinct().ToList();
        foreach (var (text, range) in ports.Where(p => !p.Range!.Value.IsWhole))
        {
            var isBare = !text.Contains('/', StringComparison.Ordinal);
            if (protocols.FindAll(p => isBare || p.Contains(range!.Value)) is not [var whole, ..] qualifiers)
                continue;
            var intended =
                !isBare ? $"{range}"
                : whole == PortRange.All ? $"{text}/tcp,{text}/udp"
                : string.Join(',', qualifiers.Where(p => p != PortRange.All).Select(p => $"{text}/{p}"));
            var effect = whole == PortRange.All ? "all traffic" : $"every {whole.ToString().ToUpperInvariant()} port";
            return $"On its own, '{whole}' allows {effect}. Write '{intended}', or give '{whole}' a rule of its own.";
        }

        return null;
    }
}
