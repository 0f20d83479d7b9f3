using System.IO.Enumeration;

namespace IpvlanActors.Runtime;

/// <summary>The identity and rights of a caller. The journal records the name with each change.</summary>
/// <param name="Name">For example <c>user root</c>, <c>token ops</c>, <c>certificate ci</c> or <c>docker</c>.</param>
public sealed record Principal(string Name)
{
    private const int MaxNameLength = 120;

    private static readonly AsyncLocal<Principal?> Ambient = new();

    /// <summary>The identity used for operations that ipvland starts itself.</summary>
    public static readonly Principal Node = new(Stamp.Node);

    /// <summary>
    /// The caller of the current request. It flows across awaits but not to other actors, so actor messages carry the
    /// caller's name.
    /// </summary>
    public static Principal Current
    {
        get => Ambient.Value ?? Node;
        set => Ambient.Value = value;
    }

    public string Name { get; } = Name.Length > MaxNameLength ? Name[..MaxNameLength] : Name;

    public CallerRole Role { get; init; } = CallerRole.Admin;

    /// <summary>
    /// Name patterns of the networks that the caller may change, such as <c>team-a-*</c>, or empty for all networks.
    /// A caller with patterns is never an administrator.
    /// </summary>
    public ValueList<string> Networks { get; init; }

    /// <summary>Returns why the caller lacks the required role, or null if the caller has it.</summary>
    public Refusal? Require(CallerRole required)
    {
        var role = Role == CallerRole.Admin && !Networks.IsEmpty ? CallerRole.Client : Role;
        if (role >= required)
            return null;
        var rights =
            role == CallerRole.Reader ? "has read-only access"
            : role == CallerRole.Connect ? "may only read and manage endpoints without published ports or routes"
            : role == CallerRole.Attach ? "may only read and manage endpoints"
            : Networks.IsEmpty ? "may only manage networks, endpoints and policy rules"
            : $"may only manage networks named {string.Join(" or ", Networks)}";
        var name = required.ToString().ToLowerInvariant();
        return new(
            RefusalCodes.Forbidden,
            $"{Name} {rights}, and this request requires the {name} role. Use a credential from "
                + $"'ipvlanctl access issue --role {name}', 'ipvland token --role {name}' or "
                + $"'ipvland certs --role {name}'."
        );
    }

    public bool MayChangeNetwork(string name) =>
        Networks.IsEmpty || Networks.Any(p => FileSystemName.MatchesSimpleExpression(p, name, ignoreCase: false));
}

/// <summary>The rights of an API caller. Each role includes the rights of the roles before it.</summary>
public enum CallerRole : byte
{
    /// <summary>Reads everything and changes nothing.</summary>
    Reader,

    /// <summary>Manages the endpoints of existing networks, but publishes no port and adds no default route.</summary>
    Connect,

    /// <summary>Manages the endpoints of existing networks.</summary>
    Attach,

    /// <summary>Manages networks and policy rules.</summary>
    Client,

    /// <summary>Administers the node and the cluster.</summary>
    Admin,
}
