using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Reserves addresses for Docker, which requests an address shortly before it creates the endpoint.</summary>
internal sealed class AddressReservations(
    IHostNetwork network,
    NodeContext node,
    AddressAllocator addresses,
    EndpointActors endpoints
)
{
    /// <summary>
    /// Docker creates the endpoint or releases the address within milliseconds. An older reservation means that Docker
    /// crashed in between.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    public void Reserve(Reserve reserve, IActorRef replyTo)
    {
        var reservation = EndpointId.From(Guid.NewGuid());
        var requested = RequestedAddresses.ForFamily(reserve.Family, reserve.RequestedAddress);
        addresses.Allocate(
            () =>
                addresses.CreateCommand(reservation, "reserved-" + reservation.Short, [requested], reserve.Caller) with
                {
                    IsReservation = true,
                },
            _ => OnReserved(reserve, reservation, replyTo),
            replyTo
        );
    }

    public void Release(FreeReservation free, IActorRef replyTo) =>
        network.Decide(new ReleaseReservation(node.Now(free.Caller), free.Address), refusal =>
            replyTo.Tell((object?)refusal ?? Done.Instance)
        );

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
        network.Decide(new ReleaseAddresses(node.Now(), expired.Reservation), static _ => { });
    }

    /// <summary>Creates an endpoint that takes over its reserved addresses.</summary>
    public void Create(Create create, IActorRef replyTo)
    {
        var name = create.Endpoint.Short;
        ImmutableArray<Prefix> requested = [.. new[] { create.Ip4, create.Ip6 }.OfType<Ip>().Select(Prefix.Single)];
        addresses.Allocate(
            () =>
                addresses.CreateCommand(create.Endpoint, name, requested, create.Caller) with
                {
                    ConsumesReservation = true,
                },
            endpoint =>
            {
                var allocated = network.State.GetAddresses(endpoint);
                var command = new CreateEndpoint(
                    node.Now(create.Caller),
                    endpoint,
                    network.Id,
                    name,
                    allocated,
                    create.BringsDefault
                )
                {
                    Ports = create.Ports,
                };
                if (PublishedPorts.GetNotice(create.Ports, allocated) is { } note)
                {
                    network.Log.Warning(
                        "endpoint {Endpoint} of network {Network}: {Note}",
                        name,
                        network.State.Spec?.Name,
                        note
                    );
                }

                endpoints.Tell(endpoint, new CreateWithAddresses(command), replyTo);
            },
            replyTo
        );
    }

    private void OnReserved(Reserve reserve, EndpointId reservation, IActorRef replyTo)
    {
        node.CrashPoint("address-reserve.journaled");
        network.Timers.StartSingleTimer(reservation, new Expired(reservation), Lifetime);
        if (network.State.GetAddresses(reservation) is [var address])
        {
            replyTo.Tell(address);
            return;
        }

        replyTo.Tell(
            new Refusal(
                RefusalCodes.NoFamily,
                $"network {network.State.Spec!.Name} has no {reserve.Family.Name()} subnet. Disable that address "
                    + "family, or use another network."
            )
        );
    }

    /// <summary>The timer message sent to the network actor when a reservation expires.</summary>
    internal sealed record Expired(EndpointId Reservation) : INoSerializationVerificationNeeded;
}
