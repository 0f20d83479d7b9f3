namespace IpvlanActors.Runtime;

/// <summary>The rights of an API caller. Each role includes the rights of the roles before it.</summary>
public enum CallerRole : byte
{
    /// <summary>Reads everything and changes nothing.</summary>
    Reader,

    /// <summary>Manages networks and endpoints.</summary>
    Client,

    /// <summary>Administers the node and the cluster.</summary>
    Admin,
}
