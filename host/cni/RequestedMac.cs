namespace IpvlanActors.Cni;

/// <summary>Reads a fixed MAC address from the same places as the reference macvlan plugin.</summary>
internal static class RequestedMac
{
    private const string ArgumentPrefix = "MAC=";

    /// <param name="hasOwnMacs">Returns whether the network has macvlan links. It may query the daemon.</param>
    /// <returns>The address, or null if none is requested or the network cannot have one.</returns>
    /// <exception cref="CniException">The runtime requests an address for an ipvlan link.</exception>
    public static string? Read(Configuration configuration, string args, Func<bool> hasOwnMacs)
    {
        var root = configuration.Root;
        var argument = Array.FindLast(args.Split(';'), a => a.StartsWith(ArgumentPrefix, StringComparison.Ordinal));
        var fromRuntime = FindFirst(
            root.ReadObject("runtimeConfig")?.ReadString("mac"),
            argument?[ArgumentPrefix.Length..]
        );
        var mac = FindFirst(
            fromRuntime,
            root.ReadObject("args")?.ReadObject("cni")?.ReadString("mac"),
            root.ReadString("mac")
        );
        if (mac is null || hasOwnMacs())
            return mac;

        // Like the reference ipvlan plugin, ignore an address that may be meant for another plugin.
        return fromRuntime is null || configuration.DelegatedIpamType.Length > 0
            ? null
            : throw new CniException(
                CniCode.Unsupported,
                $"mac {fromRuntime}: not supported, because ipvlan interfaces share their parent's MAC address. Omit "
                    + "it, or add \"link\": \"macvlan\" to the configuration"
            );
    }

    private static string? FindFirst(params string?[] values) => Array.Find(values, v => v is { Length: > 0 });
}
