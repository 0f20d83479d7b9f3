namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Selects a network's parent link: a name for all hosts, per-host overrides (<c>parent@HOST</c>), or the default
/// route's link (<c>auto</c>).
/// </summary>
/// <param name="Name">The default parent name. A network without any parent uses a dummy link on each host.</param>
/// <param name="ByHost">Host name to link name.</param>
public sealed record ParentChoice(string Name, ImmutableSortedDictionary<string, string> ByHost)
{
    public const string Auto = "auto";

    /// <summary>
    /// Whether the parent is an existing link inside each container (<c>parent_in=container</c>). ipvland does not
    /// create, watch or delete it. <c>auto</c> then refers to the container's default route.
    /// </summary>
    public bool InContainer { get; init; }

    public static ParentChoice None { get; } = new("", ImmutableSortedDictionary<string, string>.Empty);

    public bool IsNone => Name.Length == 0 && ByHost.IsEmpty;

    /// <summary>
    /// Returns the parent name for a host. It may be <see cref="Auto"/>, or empty if none is configured.
    /// </summary>
    public string ForHost(string host) => FindOverride(host) ?? Name;

    /// <summary>Returns the value of the one <c>parent@HOST</c> option that matches a host, or null.</summary>
    public string? FindOverride(string host) =>
        ByHost.GetValueOrDefault(host)
        ?? (!ByHost.IsEmpty && HostNames.Find(host, ByHost, o => o.Key) is [var only] ? only.Value : null);

    /// <summary>
    /// Returns the error for using <c>parent_in=container</c> with Docker. That option creates the ipvlan link inside
    /// the container, but Docker expects it on the host.
    /// </summary>
    public static Refusal UnsupportedByRuntime(string name) =>
        new(
            RefusalCodes.OptionInvalid,
            $"network {name} has parent_in=container, which Docker cannot use because it expects the interface to be "
                + "created on the host. Join with ipvlanctl or CNI, or create a network with a parent on the host."
        );

    public bool Equals(ParentChoice? other) =>
        other is not null
        && Name == other.Name
        && InContainer == other.InContainer
        && ByHost.SequenceEqual(other.ByHost);

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
}

/// <summary>A network's resolved parent link on one host, which may not exist yet.</summary>
/// <param name="Made">
/// The kind of link to create if it is missing. <see cref="ParentKind.Given"/> and <see cref="ParentKind.Container"/>
/// links are never created or deleted.
/// </param>
/// <param name="Base">The link under a VLAN.</param>
public sealed record ParentLink(LinkName Name, ParentKind Made, LinkName? Base, VlanId? Vlan)
{
    public static ParentLink Given(LinkName name) => new(name, ParentKind.Given, null, null);

    /// <summary>
    /// Describes a parent link inside each container. The name may be <see cref="ParentChoice.Auto"/>.
    /// </summary>
    public static ParentLink InContainer(LinkName name) => new(name, ParentKind.Container, null, null);

    public static ParentLink Dummy(LinkName name) => new(name, ParentKind.Dummy, null, null);

    public static ParentLink SubInterface(LinkName name, LinkName baseLink, VlanId id) =>
        new(name, ParentKind.Vlan, baseLink, id);
}

public enum ParentKind : byte
{
    Given = 1,
    Vlan = 2,
    Dummy = 3,

    /// <summary>A link inside each container instead of on the host.</summary>
    Container = 4,
}
