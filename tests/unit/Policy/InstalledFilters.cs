using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Tests.Unit.Policy;

internal static class InstalledFilters
{
    /// <summary>Returns the verdict for a TCP connection to a container with one address.</summary>
    public static FilterVerdict Inbound(this ContainerFilter container, Ip peer, ushort port)
    {
        var filter = container.Filter!.Addresses.Single();
        return filter.Evaluate(filter.Inbound, peer, PortRange.Of(PortRange.Tcp, port), container.Members);
    }
}
