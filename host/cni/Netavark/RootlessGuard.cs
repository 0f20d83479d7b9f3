namespace IpvlanActors.Cni.Netavark;

/// <summary>Detects and rejects rootless Podman, which runs in its own user namespace.</summary>
internal static class RootlessGuard
{
    public static void ThrowIfRootless(CniEnvironment environment)
    {
        // Only the initial user namespace is expected to map all IDs to themselves.
        var map = File.ReadAllText(environment.UidMapPath).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (map is not ["0", "0", "4294967295"])
        {
            throw new CniException(
                CniCode.Unsupported,
                "rootless Podman cannot join ipvland networks, because only root can attach a container to a host "
                    + "interface. Run Podman with sudo, and add --userns=auto to keep the container unprivileged"
            );
        }
    }
}
