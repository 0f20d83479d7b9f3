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
    public void Adopt(StrayLink link, IActorRef asker)
    {
        if (network.Decided.Spec is not { } spec)
        {
            asker.Tell(AddressAllocator.NotAttached);
            return;
        }

        ImmutableArray<Prefix> wishes =
        [
            .. link.Addresses.Where(a => spec.SubnetOf(a) is not null).Select(Prefix.Single),
        ];
        if (wishes.IsEmpty)
        {
            asker.Tell(new Refusal(RefusalCodes.AddressInvalid, $"the link has no address in network {spec.Name}"));
            return;
        }

        var name = link.NameFor(n => network.Decided.HolderNamed(n) is { } holder && holder != link.Endpoint);
        addresses.Allocate(
            () => addresses.CommandFor(link.Endpoint, name, wishes),
            _ => AdoptAs(name, link, asker),
            asker
        );
    }

    private void AdoptAs(string name, StrayLink link, IActorRef asker)
    {
        node.CrashPoint("endpoint-adopt.allocated");
        var held = network.State.AddressesOf(link.Endpoint);
        network.Log.Warning(
            "the container at {Path} has link {Link} with {Addresses}, which is missing from the journal. Adopting "
                + "it as endpoint {Name}",
            link.Sandbox.Path,
            link.Slave.Link.Name,
            string.Join(", ", held),
            name
        );
        var adoption = link.Adoption(node.Now(), name, held, network.State.Spec!);
        endpoints.Tell(link.Endpoint, new AdoptAt(adoption), asker);
    }
}
