using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Macvlan;

/// <summary>What is known about an endpoint when its MAC address is chosen.</summary>
/// <param name="Fixed">The address that the user has specified, or null.</param>
/// <param name="Identity">See <c>ContainerIdentity</c>. Null if the container is unknown.</param>
public sealed record MacRequest(NetworkId Network, EndpointId Endpoint, string? Fixed, string? Identity)
{
    /// <summary>The endpoint's IP address, which stands in for an unknown identity, or null.</summary>
    public Ip? Address { get; init; }

    /// <summary>Whether the join replaces an endpoint with the same name whose container is gone.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>Whether the endpoint has a temporary address, which it keeps if no other can be chosen.</summary>
    public bool ReplacesTemporary { get; init; }
}

/// <summary>Refuses a fixed MAC address that is in use. An IP address in use has the same code.</summary>
public sealed record MacTaken(string Text) : Refusal(RefusalCodes.AddressInUse, Text);

/// <summary>
/// Derives the MAC addresses of containers. Routers reserve leases by them, so the derivation must not change.
/// </summary>
public static class MacRules
{
    /// <summary>A locally administered first byte, which tells a derived address from a fixed one.</summary>
    private const string Prefix = "6e:";

    /// <summary>The first byte for an unknown container. It differs, so that the address is not remembered.</summary>
    private const string TemporaryPrefix = "6a:";

    /// <summary>Returns the addresses that the endpoint may have, in order of preference.</summary>
    /// <param name="cluster">The cluster's ID, which keeps apart the namesakes of two clusters on one LAN.</param>
    public static IEnumerable<string> GetCandidates(
        MacRequest request,
        HostNetworkState network,
        Guid cluster,
        HostId host
    )
    {
        if (request.Fixed is { } mac)
            return [mac];
        if (request.Identity is not { } container)
            return request.Address is { } address ? [DeriveTemporary(network.Spec!, address.ToString())] : [];

        // The last one is for a container whose name is in use on another host.
        string?[] candidates =
        [
            network.Remembered.FindMac(request.Identity),
            cluster == Guid.Empty ? null : Derive(cluster.ToString(), network.Spec!, container),
            Derive(host.ToString(), network.Spec!, container),
        ];
        return candidates.OfType<string>().Distinct();
    }

    /// <summary>
    /// Returns whether two networks may be one segment, in which a MAC address must be unique. They are separate if one
    /// has NAT, or if their parents are different VLANs or different links that this host has.
    /// </summary>
    /// <param name="one">A network, or null if this host does not have it yet.</param>
    public static bool ShareSegment(HostNetworkState? one, HostNetworkState? other, ObservedKernel kernel)
    {
        if (one?.Spec?.HasNat == true || other?.Spec?.HasNat == true)
            return one?.Network == other?.Network;
        return one?.Parent is not { Made: not ParentKind.Container } a
            || other?.Parent is not { Made: not ParentKind.Container } b
            || a.Name == b.Name
            || (a.Vlan == b.Vlan && (kernel.Link(a.Name) is null || kernel.Link(b.Name) is null));
    }

    /// <summary>Returns an address that no other endpoint can have, because its ID is random.</summary>
    public static string GetUnique(EndpointId endpoint, NetworkSpec network) =>
        DeriveTemporary(network, endpoint.Value);

    /// <summary>Returns whether an endpoint's address was chosen without knowing its container.</summary>
    public static bool IsTemporary(EndpointState endpoint, NetworkSpec network) =>
        endpoint.Spec.Mac is { } mac
        && (
            mac == GetUnique(endpoint.Endpoint, network)
            || endpoint.Addresses.Any(a => mac == DeriveTemporary(network, a.Address.ToString()))
        );

    /// <summary>
    /// Returns whether an endpoint has a temporary address on which nothing depends yet: neither a link nor a lease.
    /// </summary>
    public static bool CanReplace(EndpointState endpoint, NetworkSpec? network) =>
        endpoint.Stage == EndpointStage.Created
        && network is { HasOwnMacs: true, UsesDhcp: false }
        && IsTemporary(endpoint, network);

    /// <summary>Returns the address of the host's own link, for <c>host_access</c>.</summary>
    public static string ForHost(HostId host, NetworkSpec network) => Derive(host.ToString(), network, "host");

    /// <summary>Returns the address to remember for a container. A fixed one ends with its option.</summary>
    public static string? KeepIfDerived(string? mac) =>
        mac?.StartsWith(Prefix, StringComparison.Ordinal) == true ? mac : null;

    /// <summary>Returns why a link cannot have the address that a user has specified, or null.</summary>
    /// <param name="parent">The parent link on this host, or with NAT the gateway. Null if it is unknown.</param>
    public static Refusal? Check(string text, NetworkSpec network, ObservedLink? parent)
    {
        if (network.LinkType.SharesParentMac)
        {
            return new(
                RefusalCodes.OptionInvalid,
                "ipvlan interfaces do not support custom mac address assignment: they share the parent's MAC "
                    + $"address. Remove {text} from the request, or use a network with '-o link=macvlan' or "
                    + "'-o nat=on'."
            );
        }

        var problem = MacAddresses.Normalize(text) switch
        {
            null => "expected six pairs of hexadecimal digits",
            "00:00:00:00:00:00" => "it is all zeros",
            var mac when (MacAddresses.ToBytes(mac)[0] & 1) == 1 => "an odd first byte means multicast",
            var mac when mac == parent?.Mac =>
                $"it belongs to the {(network.HasNat ? "gateway" : "parent")} {parent.Name}",
            _ => null,
        };
        return problem is null
            ? null
            : new(
                RefusalCodes.AddressInvalid,
                $"invalid MAC address {text}: {problem}. Use one like 02:00:00:12:34:56."
            );
    }

    private static string DeriveTemporary(NetworkSpec network, string key) =>
        TemporaryPrefix + Derive("", network, key)[Prefix.Length..];

    /// <summary>The network's ID is not used, because Compose re-creates networks.</summary>
    private static string Derive(string scope, NetworkSpec network, string container)
    {
        var segment = network is { UsesDhcp: false, Subnets: [var first, ..] }
            ? $"{first.Prefix}"
            : network.Parents.Name;
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{scope}\n{segment}\n{container}"));
        return Prefix + MacAddresses.Format(hash.Take(MacAddresses.Length - 1));
    }
}
