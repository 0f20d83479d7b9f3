namespace IpvlanActors.Domain.Policy;

/// <summary>Allows connections from one selector to another, or lets endpoints send from further addresses.</summary>
/// <param name="To">The destinations, or the source addresses if there are no ports.</param>
/// <param name="Ports">The destination ports, or null for a rule about source addresses.</param>
public sealed record AllowRule(Selector From, Selector To, PortRange? Ports)
{
    private const string SourceWord = "source";

    /// <summary>The stored form, such as <c>shop/web shop/db 5432/tcp</c>. It must never change.</summary>
    public string Text => $"{From} {To} {Ports?.ToString() ?? SourceWord}";

    /// <summary>The arguments of <c>ipvlanctl policy allow</c>.</summary>
    public string Arguments => Ports is null ? $"{From} --as {To}" : Text;

    /// <summary>
    /// Parses the stored form. Returns null for a rule of a later version, which then allows nothing.
    /// </summary>
    public static AllowRule? Parse(string text) =>
        text.Split(' ') is [var from, var to, var ports]
        && (Selector.Parse(from).Selector, Selector.Parse(to).Selector) is ({ } source, { } target)
        && (ports == SourceWord || PortRange.Parse(ports) is not null)
            ? new(source, target, PortRange.Parse(ports))
            : null;

    public override string ToString() => Arguments;
}
