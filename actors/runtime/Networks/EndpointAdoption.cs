using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Creates an endpoint for a container link that is missing from a lost or outdated journal.</summary>
internal sealed class EndpointAdoption(
    IHostNetwork network,
    NodeContext node,
    AddressAllocator addresses,
    EndpointActors endpoints
)
{
    /// <summary>
    /// Requests each of the link's addresses through normal allocation, so that the registry decides ownership.
    /// </summary>
    public void Adopt(OrphanedLink link, IActorRef replyTo)
    {
        if (network.PendingState.Spec is not { } spec)
        {
            replyTo.Tell(AddressAllocator.NotAttached);
            return;
        }

        ImmutableArray<Prefix> requested =
        [
            .. link.Addresses.Where(a => spec.FindSubnet(a) is not null).Select(Prefix.Single),
        ];
        if (requested.IsEmpty)
        {
            replyTo.Tell(new Refusal(RefusalCodes.AddressInvalid, $"the link has no address in network {spec.Name}"));
            return;
        }

        var name = link.ChooseName(n =>
            network.PendingState.FindHolderByName(n) is { } holder && holder != link.Endpoint
        );
        addresses.Allocate(
            () => addresses.CreateCommand(link.Endpoint, name, requested),
            _ => AdoptAs(name, link, replyTo),
            replyTo
        );
    }

    private void AdoptAs(string name, OrphanedLink link, IActorRef replyTo)
    {
        node.CrashPoint("endpoint-adopt.allocated");
        var allocated = network.State.GetAddresses(link.Endpoint);
        network.Log.Warning(
            "the container at {Path} has link {Link} with {Addresses}, which is missing from the journal. Adopting "
                + "it as endpoint {Name}",
            link.Sandbox.Path,
            link.Slave.Link.Name,
            string.Join(", ", allocated),
            name
        );
        var adoption = link.CreateAdoptionCommands(node.Now(), name, allocated, network.State.Spec!);
        endpoints.Tell(link.Endpoint, new AdoptWithAddresses(adoption), replyTo);
    }
}
