using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Determines how an existing link changes when its endpoint loses or regains a DHCP lease.</summary>
public static class LeasedLinks
{
    /// <summary>
    /// Returns the operation that removes a lost lease's address, or that adds a valid lease's address and routes. The
    /// kernel removes a link's IPv4 routes together with its last IPv4 address.
    /// </summary>
    /// <returns>The operation, or null if the link is missing or has no address to remove.</returns>
    public static UpdateSlave? GetUpdate(EndpointState endpoint, Lease lease, ObservedSandbox sandbox, HostView view)
    {
        var slave = endpoint.IsHandedOver
            ? RuntimeSlaves.Create(endpoint.With(lease), sandbox, [], view)
            : DesiredKernel.GetSlave(endpoint, view);
        if (slave is null || sandbox.Slaves.FirstOrDefault(s => s.Link.Alias == slave.Alias) is not { } actual)
            return null;
        var present = actual.Addresses.RemoveAll(a => a.Address != lease.Address.Address);
        if (lease.Loss is not null)
            return present.IsEmpty ? null : new(slave, null, []) { RemovedAddresses = present };

        var added = slave.Addresses.RemoveAll(a => a.Address != lease.Address.Address);
        var routes = slave
            .Routes.Concat(slave.InheritedRoutes)
            .Where(r => r.Destination.Family == IpFamily.V4 && !actual.Routes.Any(a => a.Key == r.Key));
        return new(slave, null, actual.Link.Up && !added.IsEmpty ? [.. routes] : [])
        {
            AddedAddresses = added.RemoveRange(present),
        };
    }
}
