namespace IpvlanActors.Daemon.Enrolment;

/// <summary>A local address at which other hosts can reach this one.</summary>
internal sealed record AdvertisedAddress(Ip Address, string Interface)
{
    /// <summary>Resolves an address or interface name. An interface's IPv4 address is preferred.</summary>
    public static Result<AdvertisedAddress> Resolve(ObservedKernel kernel, string choice)
    {
        var link = kernel.FindLinkByAnyName(choice)?.Name.Value;
        return
            List(kernel).Find(a => Ip.TryParse(choice, out var ip) ? a.Address == ip : a.Interface == link) is { } found
            ? found
            : Refuse(kernel, $"'{choice}' is not an address or interface at which this host can be reached");
    }

    /// <summary>Selects the link of the default route, or else the only link that is a plausible uplink.</summary>
    public static Result<AdvertisedAddress> Detect(ObservedKernel kernel, LinkName? defaultLink)
    {
        var links = List(kernel).DistinctBy(a => a.Interface).ToList();
        if (links.Find(a => a.Interface == defaultLink?.Value) is { } routed)
            return routed;
        if (links.Count > 1)
            links.RemoveAll(a => kernel.FindLinkByAnyName(a.Interface)!.Kind is "bridge" or "dummy");
        return links is [var only] ? only : Refuse(kernel, "cannot choose an address without a default route");
    }

    /// <summary>
    /// Returns another address of the same family on the interface, or null if it has none. A floating address may be
    /// the only one while a lease is missing, and is not this host's.
    /// </summary>
    public AdvertisedAddress? FindReplacement(ObservedKernel kernel) =>
        List(kernel with { Addresses = kernel.Addresses.RemoveAll(a => a.MayFloat) })
            .Find(a => a.Interface == Interface && a.Address.Family == Address.Family);

    public override string ToString() => $"{Address} ({Interface})";

    private static List<AdvertisedAddress> List(ObservedKernel kernel) =>
        [
            .. from entry in kernel.Addresses.Index()
            let address = entry.Item
            let ip = address.Address.Address
            let link = kernel.Link(address.LinkIndex)
            where
                link is { Up: true }
                && address is { Tentative: false, IsService: false }
                && !ip.IsLoopback
                && !ip.IsLinkLocal
            // The kernel lists the IPv6 addresses of a link newest first, but IPv4 oldest first.
            orderby ip.IsV6, address.MayFloat, address.Secondary, link.Index, ip.IsV6 ? -entry.Index : entry.Index
            select new AdvertisedAddress(ip, link.Name.Value),
        ];

    private static Refusal Refuse(ObservedKernel kernel, string cause) =>
        new(
            RefusalCodes.AddressInvalid,
            List(kernel) is { Count: > 0 } all
                ? $"{cause}. Use --advertise with one of {string.Join(", ", all.Take(10))}."
                : $"{cause}. Assign an address to a network interface first."
        );
}
