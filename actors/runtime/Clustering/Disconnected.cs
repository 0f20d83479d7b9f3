using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Replies to registry requests while this host is not in a cluster.</summary>
internal static class Disconnected
{
    public static RegistryRefused HasLeft { get; } =
        Refuse("this host has left the cluster: restart ipvland to join it again.");

    public static RegistryRefused ForgetLater { get; } =
        Refuse(
            "this host is no member of its cluster now. It waits for that one no longer; forget it again when the "
                + "registry is back, which then takes its blocks from it."
        );

    public static RegistryRefused Because(string? trouble) =>
        Refuse($"this host is in no cluster now: {trouble} Ask again when ipvlanctl status shows no such problem.");

    private static RegistryRefused Refuse(string text) => new(new Refusal(RefusalCodes.RegistryUnreachable, text));
}
