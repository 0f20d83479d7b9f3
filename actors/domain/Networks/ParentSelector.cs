namespace IpvlanActors.Domain.Networks;

/// <summary>
/// A parent that each host looks up instead of using a name: <c>auto</c> or a subnet, optionally followed by a VLAN ID
/// (<c>auto.30</c>, <c>192.0.2.0/24.30</c>).
/// </summary>
/// <param name="Subnet">The subnet in which the link has an address, or null for the default route's link.</param>
/// <param name="Vlan">The VLAN suffix including its dot, or empty.</param>
public sealed record ParentSelector(Prefix? Subnet, string Vlan)
{
    /// <returns>The selector, or null if the text is not one.</returns>
    public static ParentSelector? Parse(string text)
    {
        var dot = text.IndexOf('.', Math.Max(0, text.IndexOf('/', StringComparison.Ordinal)));
        var (link, vlan) = dot < 0 ? (text, "") : (text[..dot], text[dot..]);
        if (vlan.Length > 0 && (vlan.Length == 1 || !vlan.Skip(1).All(char.IsAsciiDigit)))
            return null;
        if (link == ParentChoice.Auto)
            return new(null, vlan);
        return link.Contains('/', StringComparison.Ordinal) && Prefix.TryParse(link, out var subnet)
            ? new(subnet, vlan)
            : null;
    }
}
