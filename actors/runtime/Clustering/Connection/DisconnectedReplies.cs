using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Replies to registry requests that this host cannot deliver.</summary>
internal static class DisconnectedReplies
{
    public static RegistryRefused HasLeft { get; } =
        Refuse("this host has left the cluster. If it has ipvland.cluster.seeds, restart ipvland to rejoin.");

    public static RegistryRefused NotJoined { get; } =
        Refuse(
            "cannot contact the registry because this host is still searching for its cluster. Check "
                + "'ipvlanctl status', then retry."
        );

    /// <summary>The request never left this host, so it can be retried until another registry takes over.</summary>
    public static RegistryRefused NotSent { get; } =
        Refuse("cannot connect to the registry's host. Check 'ipvlanctl cluster status', then retry.");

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

    public static RegistryRefused TimedOut(TimeSpan timeout) =>
        Refuse(
            $"the registry request timed out after {timeout.TotalSeconds} s. If the registry is running, the request "
                + "may have taken effect. Check 'ipvlanctl cluster status', bring the registry's hosts online, then "
                + "retry. With three voters, the registry fails over automatically while two are connected and up to "
                + "date. Run 'ipvlanctl cluster promote' only if most voters, or the only one, are permanently lost."
        );

    private static RegistryRefused Refuse(string text) => new(new Refusal(RefusalCodes.RegistryUnreachable, text));
}
