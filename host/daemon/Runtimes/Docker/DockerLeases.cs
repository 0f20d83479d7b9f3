using IpvlanActors.Api.Docker;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reads Docker's requests for networks with <c>addresses=dhcp</c>. An IPAM driver would have to name the subnet before
/// any lease exists. Such networks therefore use Docker's null IPAM driver, and CreateEndpoint returns the addresses.
/// </summary>
internal sealed class DockerLeases(StartingContainers? starting)
{
    public const string NullIpamDriver = "null";

    /// <summary>The endpoint's driver option that names its container, which Docker itself does not.</summary>
    private const string NameKey = "dhcp_name";

    /// <summary>Returns the pools without the null driver's 0.0.0.0/0.</summary>
    /// <exception cref="RefusedException">Another IPAM driver would assign the IPv4 addresses.</exception>
    public static IpamData[] RemoveIpv4Pool(CreateNetworkCall call) =>
        call.IPv4Data?.Any(d => !Prefix.TryParse(d.Pool, out var pool) || !pool.IsDefault) == true
            ? throw CreateIpamError()
            : [.. call.IPv6Data ?? []];

    public static RefusedException CreateIpamError() =>
        Refuse(
            "the network has addresses=dhcp, so an IPAM driver must not assign its addresses. Use '--ipam-driver "
                + $"{NullIpamDriver}', and omit --subnet, --gateway, --ip-range and --ipam-opt."
        );

    /// <exception cref="RefusedException">A driver option is a misspelling of <see cref="NameKey"/>.</exception>
    public static void CheckOptions(CreateEndpointCall call)
    {
        if (call.Options?.Keys.FirstOrDefault(IsMisspelledNameKey) is { } key)
            throw Refuse($"unknown --driver-opt {key}. Use {NameKey} to set the DHCP host name.");
    }

    /// <summary>Finds out which container an endpoint is for. The values are null if that is not certain.</summary>
    public async Task<(string? Identity, string? HostName)> Identify(CreateEndpointCall call)
    {
        if (ReadName(call) is { } name)
            return (ContainerIdentity.OfDocker(name), null);
        var exposed = DockerJson.ExposedPorts(call.Options);
        return
            starting is not null
            && await starting.Identify(call.NetworkID, FitsRequest, _ => true, exposed) is { } container
            ? (ContainerIdentity.OfDocker(container.Name), starting.FindHostName(container))
            : default;

        bool FitsRequest(DockerEndpoint e) =>
            string.IsNullOrEmpty(e.DriverOpts?.GetValueOrDefault(NameKey))
            && (
                e.IPAMConfig?.IPv4Address is not { Length: > 0 } address
                || call.Interface?.Address?.Split('/')[0] == address
            );
    }

    public static string? ReadName(CreateEndpointCall call) =>
        call.Options?.GetValueOrDefault(NameKey).ToString() switch
        {
            null or "" => null,
            var name when NameSyntax.IsValid(name) && !name.Contains('/', StringComparison.Ordinal) => name,
            var name => throw Refuse(
                $"--driver-opt {NameKey}={name} is not a valid name. Use letters, digits, '_', '.' and '-', starting "
                    + $"with a letter or digit, and at most {NameSyntax.MaxLength} characters."
            ),
        };

    /// <summary>Matches only by prefix, because dockerd sends its own options in the same object.</summary>
    private static bool IsMisspelledNameKey(string key) =>
        key != NameKey && key.StartsWith("dhcp", StringComparison.OrdinalIgnoreCase);

    private static RefusedException Refuse(string text) => new(new(new Refusal(RefusalCodes.OptionInvalid, text)));
}
