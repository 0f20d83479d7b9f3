using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Identifies an endpoint to DHCP servers. The MAC address of an ipvlan link cannot.</summary>
/// <param name="ClientId">The value of option 61, as hexadecimal bytes separated by colons.</param>
/// <param name="HostName">The value of option 12, or empty to omit it.</param>
public sealed record DhcpIdentity(string ClientId, string HostName)
{
    private const int MaxLabelLength = 63;
    private const string EthernetType = "01:";

    /// <summary>The endpoint's own MAC address, or null if it uses the parent's.</summary>
    [JsonIgnore]
    public string? Mac =>
        ClientId.StartsWith(EthernetType, StringComparison.Ordinal) ? ClientId[EthernetType.Length..] : null;

    /// <summary>Returns the identity of a macvlan link, which is that of any device with its MAC address.</summary>
    public static DhcpIdentity FromMac(string mac, string name) => new(EthernetType + mac, ToLabel(name));

    /// <summary>
    /// Derives an RFC 4361 identifier with a DUID-UUID (RFC 6355). Users reserve addresses by this identifier, so the
    /// derivation must not change.
    /// </summary>
    /// <param name="parent">The parent's name and MAC address, which distinguish hosts and VLANs.</param>
    /// <param name="container">A key that stays the same when the container is restarted or re-created.</param>
    /// <param name="name">The container's name. Characters that a host name cannot contain become hyphens.</param>
    public static DhcpIdentity Create(string parent, string container, string name)
    {
        var uuid = SHA256.HashData(Encoding.UTF8.GetBytes($"ipvland\n{parent}\n{container}"))[..16];
        uuid[6] = (byte)((uuid[6] & 0x0F) | 0x80); // version 8
        uuid[8] = (byte)((uuid[8] & 0x3F) | 0x80); // variant
        byte[] id = [0xFF, 0, 0, 0, 1, 0, 4, .. uuid]; // type 255, IAID 1, DUID type 4
        return new(MacAddresses.Format(id), ToLabel(name));
    }

    /// <summary>Converts a name to a host name, in which unsuitable characters become hyphens.</summary>
    internal static string ToLabel(string name) =>
        string.Concat(name.Take(MaxLabelLength).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-')).Trim('-');

    /// <summary>Compares two MAC addresses in hexadecimal, with or without colons.</summary>
    public static bool IsSameMac(string a, string b) => MacAddresses.ToBytes(a).SequenceEqual(MacAddresses.ToBytes(b));
}
