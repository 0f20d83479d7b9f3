using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Reserves addresses for Docker, which requests an address shortly before it creates the endpoint.</summary>
internal sealed class AddressReservations(IHostNetwork network, NodeContext node, AddressAllocator addresses)
{
    /// <summary>
    /// Docker creates the endpoint or releases the address within milliseconds. An older reservation means that Docker
    /// crashed in between.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    public async ActorTask<Result<InterfaceAddress>> Reserve(Reserve reserve)
    {
        var reservation = EndpointId.From(Guid.NewGuid());
        var requested = RequestedAddresses.ForFamily(reserve.Family, reserve.RequestedAddress);
        var allocated = await addresses.Allocate(() =>
            addresses.CreateCommand(reservation, "reserved-" + reservation.Short, [requested], reserve.Caller) with
            {
                IsReservation = true,
                Identity = reserve.Identity,
            }
        );
        if (allocated.Refusal is { } refusal)
            return refusal;

        node.CrashPoint("address-reserve.journaled");
        network.Timers.StartSingleTimer(reservation, new Expired(reservation), Lifetime);
        if (network.State.GetAddresses(reservation) is [var address])
            return address;
        return new Refusal(
            RefusalCodes.NoFamily,
            $"network {network.State.Spec!.Name} has no {reserve.Family.Name()} subnet. Disable that address "
                + "family, or use another network."
        );
    }

    /// <summary>Releases a reservation that no endpoint has used.</summary>
    public void Expire(Expired expired)
    {
        if (network.PendingState.Holders.GetValueOrDefault(expired.Reservation) is not { } holder)
            return;
        network.Log.Warning(
            "releasing {Addresses} of network {Network}: the reservation expired before an endpoint was created",
            string.Join(", ", holder.Addresses),
            network.State.Spec?.Name
        );
        _ = network.Execute(new ReleaseAddresses(node.Now(), expired.Reservation));
    }

    /// <summary>The timer message sent to the network actor when a reservation expires.</summary>
    internal sealed record Expired(EndpointId Reservation);
}
