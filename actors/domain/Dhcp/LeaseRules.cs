using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Decides how endpoints get, lose and regain leases on a network with <c>addresses=dhcp</c>.</summary>
public static class LeaseRules
{
    /// <summary>Returns whether the command creates a holder that needs a new lease.</summary>
    public static bool NeedsLease(AllocateAddresses c, HostNetworkState state) =>
        state.IsAttached
        && !state.Holders.ContainsKey(c.Endpoint)
        && state.FindHolderByName(c.EndpointName) is null
        && c.RequestedAddresses.Where(r => r.Family == IpFamily.V4).ToList() is [{ IsDefault: true }];

    /// <summary>
    /// Returns the identity for a new lease. It follows the container, unless the container is unknown or already has a
    /// lease on this parent. A lost lease counts, because its identity is used to request the next one.
    /// </summary>
    /// <param name="parent">The parent's name and MAC address.</param>
    /// <param name="networks">All networks on this host.</param>
    public static DhcpIdentity ChooseIdentity(
        AllocateAddresses c,
        string parent,
        IEnumerable<HostNetworkState> networks
    )
    {
        var name = c.HostName
            ?? c.Identity?.Split('/') switch // See ContainerIdentity.
            {
                ["pod", .., var pod, _] => pod,
                [_, not AddressHolder.HostName and var container] => container,
                _ => "",
            };
        if (c.Mac is { } mac)
            return DhcpIdentity.FromMac(mac, name);
        var stable = c.Identity is null ? null : DhcpIdentity.Create(parent, c.Identity, name);
        return
            stable is null
            || networks.SelectMany(n => n.Holders.Values).Any(h => h.Lease?.Client.ClientId == stable.ClientId)
            ? DhcpIdentity.Create(parent, c.Endpoint.Value, name)
            : stable;
    }

    /// <summary>
    /// Returns the first label of a container's host name, or null if it has none. This host's own name is never sent,
    /// because the server would apply the host's reservation and DNS record to the container.
    /// </summary>
    public static string? SelectHostName(string? hostName, string thisHost) =>
        hostName?.Split('.')[0] is { } label && !HostNames.Match(label, thisHost) ? label : null;

    /// <summary>
    /// Adds the host name to the identity of a lease that was obtained for an unknown Docker container. Returns null if
    /// the lease has a host name, or if the container is still unknown.
    /// </summary>
    public static DhcpIdentity? FindLateIdentity(Lease lease, EndpointState endpoint, string thisHost) =>
        lease.Client.HostName.Length == 0
        && endpoint is { IsHandedOver: true, Names: var names }
        && DhcpIdentity.ToLabel(SelectHostName(names.HostName, thisHost) ?? names.Container) is { Length: > 0 } label
            ? lease.Client with
            {
                HostName = label,
            }
            : null;

    /// <summary>
    /// Returns whether a new lease may have another address. Docker, Kubernetes and other CNI runtimes keep directing
    /// traffic to the address that they were given when the container started.
    /// </summary>
    public static bool CanChangeAddress(EndpointState endpoint) =>
        endpoint is { IsOfRuntime: false, Names.Runtime: "" or EndpointNames.Podman };

    /// <summary>
    /// Returns whether a container that had a lease before is joined without one if no server responds. Podman starts
    /// its containers only once at boot, and has no daemon through which ipvland could start them later.
    /// </summary>
    public static bool CanJoinWithoutLease(AllocateAddresses c) =>
        c.Identity?.StartsWith(EndpointNames.Podman + "/", StringComparison.Ordinal) == true;

    /// <summary>Chooses a leased address if the request needs one, and otherwise an address from a block.</summary>
    internal static (Ip? Address, Lease? Lease, Refusal? Refusal) ChooseAddress(
        Prefix requested,
        AllocateAddresses c,
        HostNetworkState state
    )
    {
        if (requested.Family == IpFamily.V4 && state.Spec!.UsesDhcp)
        {
            var (lease, unavailable) = ChooseLease(requested, c, state);
            return (lease?.Address.Address, lease, unavailable);
        }

        var (address, refusal) = AddressSelector.Choose(requested, c, state);
        return (address, null, refusal);
    }

    /// <summary>Returns the lease for an IPv4 request: the command's own, or that of a reservation.</summary>
    private static (Lease? Lease, Refusal? Refusal) ChooseLease(
        Prefix requested,
        AllocateAddresses c,
        HostNetworkState state
    )
    {
        if (requested.IsSingle && c.ConsumesReservation && state.FindReservation(requested.First) is { } reservation)
            return (state.Holders[reservation].Lease, null);
        if (!requested.IsDefault || c.RequestedAddresses.Count(r => r.Family == IpFamily.V4) > 1)
        {
            var text =
                $"cannot assign {RequestedAddresses.Format(requested)}: network {state.Spec!.Name} leases one IPv4 "
                + "address per endpoint from a DHCP server. Omit the address, and reserve it on the server instead.";
            return (null, new(RefusalCodes.AddressInvalid, text));
        }

        return c.Lease is { } lease && state.FindHolder(lease.Address.Address) is null
            ? (lease, null)
            : (null, new(RefusalCodes.NotReady, $"endpoint {c.EndpointName} changed concurrently. Retry the request."));
    }

    /// <summary>Returns the refusal for joining an endpoint again, or null unless it has lost its lease.</summary>
    internal static Refusal? CheckNotLost(AddressHolder? holder) =>
        holder?.Lease is { Loss: { } loss } lease
            ? new(
                RefusalCodes.LeaseFailed,
                $"endpoint {holder.Name} lost its lease of {lease.Address.Address}: {loss}. Retry once it has a new "
                    + "lease, or remove the endpoint and join again."
            )
            : null;

    /// <summary>Ignores a late result for a lease that has been lost, released or replaced.</summary>
    internal static Decision<HostNetworkEvent> Renew(RenewLease c, HostNetworkState state) =>
        FindCurrent(c.Lease, state) is { } endpoint && (c.Term != c.Lease.Term || c.HostName is not null)
            ? Outcome.Accept<HostNetworkEvent>([
                new LeaseRenewed(c.Stamp, c.Lease.Address.Address, endpoint, c.Term) { HostName = c.HostName },
            ])
            : Outcome.Accept<HostNetworkEvent>([]);

    /// <inheritdoc cref="Renew"/>
    internal static Decision<HostNetworkEvent> Lose(LoseLease c, HostNetworkState state) =>
        FindCurrent(c.Lease, state) is { } endpoint
            ? Outcome.Accept<HostNetworkEvent>([new LeaseLost(c.Stamp, c.Lease.Address.Address, endpoint, c.Reason)])
            : Outcome.Accept<HostNetworkEvent>([]);

    internal static Decision<HostNetworkEvent> Regain(RegainLease c, HostNetworkState state) =>
        state.GetLease(c.Endpoint) is { Loss: not null } && state.FindHolder(c.Lease.Address.Address) is null
            ? Outcome.Accept<HostNetworkEvent>([new LeaseRegained(c.Stamp, c.Endpoint, c.Lease)])
            : Outcome.Accept<HostNetworkEvent>([]);

    internal static Lease ApplyRenewal(Lease lease, LeaseRenewed e) =>
        lease with
        {
            Term = e.Term,
            Client = lease.Client with { HostName = e.HostName ?? lease.Client.HostName },
        };

    internal static HostNetworkState Evolve(HostNetworkState state, EndpointId endpoint, Func<Lease, Lease> change) =>
        state.Holders.GetValueOrDefault(endpoint) is { Lease: { } lease } holder
            ? state.WithHolder(endpoint, holder.Without(lease.Address.Address).With(change(lease)))
            : state;

    private static EndpointId? FindCurrent(Lease lease, HostNetworkState state) =>
        state.FindLease(lease.Address.Address) == lease ? state.FindHolder(lease.Address.Address) : null;
}
