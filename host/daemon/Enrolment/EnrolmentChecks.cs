using System.Net;
using System.Net.Sockets;
using IpvlanActors.Daemon.Machine;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Validates the input and the host before <c>cluster init</c> or <c>join</c> changes anything.</summary>
internal static class EnrolmentChecks
{
    public const int DefaultPort = 4053;

    private const int MaxAddressLength = 255;

    public static Refusal? CheckSettings(EnrolmentService enrolment)
    {
        var refusal = enrolment.CheckNotManual()
            ?? enrolment.RestartIfRenamed()
            ?? HostCertificates.CheckName(enrolment.Node.HostName);
        if (refusal is not null)
            return refusal;
        Setting? unsupported = enrolment.Settings switch
        {
            { Enrolment: not null } => null,
            { Port: 0 } => ClusterKeys.Port,
            { Journal.IsShared: true } => ClusterKeys.Journal,
            _ => null,
        };
        return unsupported is null
            ? null
            : new(
                RefusalCodes.ConfigurationInvalid,
                "'cluster init' and 'cluster join' require a fixed port and the SQLite registry. Remove "
                    + $"{unsupported} and restart ipvland, or configure the cluster manually."
            );
    }

    /// <summary>Refuses a host whose journal comes from a cluster with other hosts.</summary>
    public static Refusal? CheckAlone(EnrolmentService enrolment) =>
        enrolment.OtherHosts.FirstOrDefault() is { } other
            ? new(
                RefusalCodes.AlreadyMember,
                $"this host's journal belongs to a cluster with host {other.Name}. Rejoin that cluster, or discard "
                    + "the membership with 'ipvlanctl cluster leave --force'."
            )
            : null;

    /// <summary>Chooses the address to advertise, and checks that the cluster port is free on it.</summary>
    /// <param name="source">The local address that reaches the cluster, or null for a new cluster.</param>
    public static Result<AdvertisedAddress> ChooseAddress(
        EnrolmentService enrolment,
        string? requested,
        IPAddress? source
    )
    {
        var (settings, kernel) = (enrolment.Settings, enrolment.Models.Kernel.Current.Observed);
        var choice = requested ?? (settings.Advertise.Length > 0 ? settings.Advertise : source?.ToString());
        var chosen = choice is null
            ? AdvertisedAddress.Detect(kernel, MachineEnvironment.FindDefaultLink())
            : AdvertisedAddress.Resolve(kernel, Truncate(choice));
        if (chosen.Refused is not null)
            return chosen;
        var endpoint = new IPEndPoint(IPAddress.Parse(chosen.Value.Address.ToString()), settings.Port);
        try
        {
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (!endpoint.Address.Equals(settings.Bind))
                socket.Bind(endpoint);
            return chosen;
        }
        catch (SocketException e)
        {
            return new Refusal(
                RefusalCodes.ConfigurationInvalid,
                $"cannot listen on {endpoint} ({e.Message}). Free the port, or change {ClusterKeys.Port}."
            );
        }
    }

    /// <summary>Parses an IP address or DNS name with an optional port.</summary>
    public static Result<EndPoint> ParseContact(string text)
    {
        if (Ip.TryParse(text, out _))
            return new IPEndPoint(IPAddress.Parse(text), DefaultPort);
        var (host, port) = (text, (ushort)DefaultPort);
        if (text.LastIndexOf(':') is > 0 and var colon && !text.EndsWith(']'))
            host = ushort.TryParse(text.AsSpan(colon + 1), out port) && port > 0 ? text[..colon] : "";
        if (Ip.TryParse(host.Trim('[', ']'), out _))
            return new IPEndPoint(IPAddress.Parse(host.Trim('[', ']')), port);
        return
            host.Length < MaxAddressLength
            && host.Any(char.IsAsciiLetter)
            && Uri.CheckHostName(host) == UriHostNameType.Dns
            ? new DnsEndPoint(host, port)
            : new Refusal(
                RefusalCodes.AddressInvalid,
                $"'{Truncate(text)}' is not a host address. Use a name or address with an optional port, such as "
                    + "192.0.2.1 or [2001:db8::1]:4053."
            );
    }

    /// <summary>Shortens input for error messages. This also cuts the secret off a misplaced token.</summary>
    private static string Truncate(string text) => text.Length > 64 ? text[..64] + "..." : text;
}
