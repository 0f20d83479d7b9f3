using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Replies to registry requests while this host is not in a cluster.</summary>
internal static class DisconnectedReplies
{
    public static RegistryRefused HasLeft { get; } =
        Refuse("this host has left the cluster. If it has ipvland.cluster.seeds, restart ipvland to rejoin.");

    public static RegistryRefused ForgetIncomplete { get; } =
        Refuse(
            "this host is not connected to its cluster. It has stopped waiting for the specified host, but cannot "
                + "release that host's address blocks. Run 'ipvlanctl cluster forget' again when the registry is "
                + "available."
        );

    public static RegistryRefused NotConnected(string? problem) =>
        Refuse(
            $"this host is not connected to a cluster: {problem} Retry when 'ipvlanctl status' no longer reports this "
                + "problem."
        );

    private static RegistryRefused Refuse(string text) => new(new Refusal(RefusalCodes.RegistryUnreachable, text));
}
