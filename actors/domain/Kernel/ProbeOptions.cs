namespace IpvlanActors.Domain.Kernel;

/// <summary>Options for <see cref="IKernel.ProbeAddresses"/>.</summary>
/// <param name="RoundTimeout">How long to wait for replies in each of the two rounds.</param>
public sealed record ProbeOptions(TimeSpan RoundTimeout)
{
    /// <summary>For probes that delay a join. Wired devices reply within a few milliseconds.</summary>
    public static ProbeOptions Quick { get; } = new(TimeSpan.FromMilliseconds(50));

    /// <summary>Allows for slow devices, such as Wi-Fi clients that save power.</summary>
    public static ProbeOptions Thorough { get; } = new(TimeSpan.FromMilliseconds(150));

    /// <summary>
    /// The sources of echo requests on a parent without an IPv4 address: the last /24 of the link-local range, which
    /// RFC 3927 excludes from autoconfiguration.
    /// </summary>
    public static Prefix TemporarySources { get; } = Prefix.Parse("169.254.255.0/24");

    /// <summary>The scan to run with the probe, or null for none.</summary>
    public LocalScan? Scan { get; init; }
}

/// <summary>
/// A search of other programs' ipvlan links on the same parent. Those links do not receive frames that the parent
/// sends, so they never reply to a probe.
/// </summary>
/// <param name="Addresses">The addresses to find. Unlike those of the probe, they can be of both families.</param>
/// <param name="GetSkippedNamespaces">Returns the inodes of the namespaces to skip. Runs on a netlink worker.</param>
public sealed record LocalScan(ImmutableArray<Ip> Addresses, Func<IReadOnlySet<ulong>> GetSkippedNamespaces);

/// <summary>Evidence that a device uses an address. Several devices can reply for one address.</summary>
public sealed record ProbeReply(Ip Address, string Mac)
{
    /// <summary>The local ipvlan link that has the address and its namespace, or null for a remote device.</summary>
    public string? LocalLink { get; init; }

    /// <summary>Whether this is a reply that a proxy would not send to a probe for one MAC address.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>The device as it is named in messages.</summary>
    public string Device => LocalLink is null ? $"the device {Mac}" : $"the link {LocalLink} ({Mac})";
}
