using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// An endpoint's link that a container runtime moves from the host namespace into the container, configures, and later
/// moves back. Its alias identifies it in either namespace.
/// </summary>
/// <param name="Parent">A link of the host's own namespace.</param>
/// <param name="Mtu">The MTU, or null to inherit the parent's.</param>
public sealed record RuntimeLink(
    NetworkId Network,
    EndpointId Endpoint,
    LinkName Parent,
    IpvlanMode Mode,
    IpvlanFlag Flag,
    int? Mtu
)
{
    public string Alias => Ownership.SlaveAlias(Network, Endpoint);

    public LinkName Name => Ownership.TemporaryName(Endpoint);
}
