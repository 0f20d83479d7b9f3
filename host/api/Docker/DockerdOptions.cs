namespace IpvlanActors.Api.Docker;

/// <summary>The network options that dockerd applies itself for every driver, but still passes on.</summary>
internal static class DockerdOptions
{
    public static bool Contains(string key) =>
        key
            is "com.docker.network.enable_ipv4"
                or "com.docker.network.enable_ipv6"
                or "com.docker.network.advertise_addr_nmsgs"
                or "com.docker.network.advertise_addr_ms";
}
