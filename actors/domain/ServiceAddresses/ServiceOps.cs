namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>A service address on a link, as a /32 or /128 that is never chosen as a source.</summary>
/// <param name="Sandbox">The container's namespace, or null for the host's.</param>
/// <param name="Link">The link's alias in a container, or its name on the host.</param>
public sealed record ServiceBinding(Ip Address, Sandbox? Sandbox, string Link)
{
    /// <summary>Formats the <c>ip</c> command with a verb such as <c>add</c>.</summary>
    public string Format(string verb) =>
        Sandbox is null
            ? $"ip addr {verb} {Address} dev {Link}"
            : $"ip -n {KernelText.GetNamespaceName(Sandbox)} addr {verb} {Address}";
}

/// <summary>
/// An nftables table that translates UDP for a service address to the holder's own address. A server that listens on
/// all addresses would otherwise reply from its own, and the client would discard the reply.
/// </summary>
/// <param name="Sandbox">The container's namespace, or null for the host's.</param>
public sealed record ServiceRedirect(Ip Address, Ip Target, Sandbox? Sandbox)
{
    private const string Prefix = "ipvland_udp_";

    /// <summary>The table's name, which describes its contents.</summary>
    public string Table => $"{Prefix}{Encode(Address)}_{Encode(Target)}";

    /// <summary>Returns the redirect that a table implements, or null if it is another table.</summary>
    public static ServiceRedirect? Parse(string table, Sandbox? sandbox) =>
        table.StartsWith(Prefix, StringComparison.Ordinal)
        && table[Prefix.Length..].Replace('-', ':').Split('_') is [var first, var second]
        && Ip.TryParse(first, out var address)
        && Ip.TryParse(second, out var target)
            ? new(address, target, sandbox)
            : null;

    /// <summary>The nft program cannot parse a name with a colon.</summary>
    private static string Encode(Ip address) => address.ToString().Replace(':', '-');
}

/// <summary>The kernel objects of service addresses, apart from routes.</summary>
public sealed record ServiceObjects(ImmutableArray<ServiceBinding> Bindings, ImmutableArray<ServiceRedirect> Redirects)
{
    public static ServiceObjects None { get; } = new([], []);

    public IEnumerable<Sandbox?> Sandboxes => Bindings.Select(b => b.Sandbox).Union(Redirects.Select(r => r.Sandbox));

    public ServiceObjects With(ServiceObjects other) =>
        new(Bindings.AddRange(other.Bindings), Redirects.AddRange(other.Redirects));
}

/// <summary>The objects in one namespace, and the aliases of the links there that could take an address.</summary>
public sealed record ObservedServices(ServiceObjects Objects, ImmutableArray<string> Links);

/// <summary>The part of <see cref="IKernel"/> for service addresses.</summary>
public interface IServiceKernel
{
    /// <summary>Reads the objects in a container, or the redirects on the host.</summary>
    /// <param name="sandbox">The namespace, or null for the host's. One that no longer exists has no objects.</param>
    ObservedServices ObserveServices(Sandbox? sandbox);
}

/// <summary>Adds a service address to a link or removes it. On the host, it also deletes the UDP flows to it.</summary>
public sealed record SetServiceBinding(ServiceBinding Binding, bool IsPresent) : KernelOp
{
    public override bool IsRemoval() => true; // A container whose link is gone needs no address either.

    public override string ToString() => Binding.Format(IsPresent ? "add" : "del");
}

/// <summary>Creates or deletes a redirect's table. On the host, it also deletes the UDP flows to the address.</summary>
public sealed record SetServiceRedirect(ServiceRedirect Redirect, bool IsPresent) : KernelOp
{
    public override bool IsRemoval() => !IsPresent;

    public override string ToString() => $"nft {(IsPresent ? "add" : "delete")} table inet {Redirect.Table}";
}
