using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Joins a container to the network. Inspects its namespace if necessary, allocates addresses and passes the request to
/// the endpoint actor, which journals the join and creates the link.
/// </summary>
internal sealed class EndpointJoin(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    AddressAllocator addresses,
    EndpointActors endpoints
)
{
    public void Join(Join join, IActorRef asker)
    {
        var endpoint = EndpointOf(join);
        var isShared =
            !join.Sandbox.IsHost && node.View.Current.EndpointsIn(join.Sandbox).Any(e => e.Endpoint != endpoint);
        if (!isShared && network.Decided.Parent is not { Made: ParentKind.Container })
        {
            Allocate(join, asker);
            return;
        }

        network.Then(
            services.Lanes.Look(join.Sandbox),
            sandbox => JoinTo(sandbox, join, endpoint, asker),
            e => asker.Tell(NetworkServices.NoAnswer(e))
        );
    }

    /// <summary>An endpoint of that name keeps its id and addresses.</summary>
    private EndpointId EndpointOf(Join join) => network.Decided.HolderNamed(join.Name) ?? join.Endpoint;

    /// <summary>
    /// Validates the join against the namespace before changing anything. A parent inside the container must exist.
    /// Earlier endpoints are checked too, because a dead container's endpoints may still be recorded and namespace
    /// inode numbers are quickly reused.
    /// </summary>
    private void JoinTo(ObservedSandbox sandbox, Join join, EndpointId endpoint, IActorRef asker)
    {
        if (network.Decided.Spec is not { } spec)
        {
            asker.Tell(AddressAllocator.NotAttached);
            return;
        }

        var view = node.View.Current;
        if (network.Decided.Parent is { Made: ParentKind.Container } parent)
        {
            var (link, refusal) = ParentRules.ChooseIn(sandbox, spec, parent.Name, view);
            if (link is null)
            {
                asker.Tell(refusal!);
                return;
            }

            join = join with { Parent = link };
        }

        var others = ContainerRoutes.DefaultsOfOthers(endpoint, join.BringsDefault, sandbox, view);
        Allocate(join with { OtherDefaults = others }, asker);
    }

    /// <summary>Allocates addresses. If the endpoint already has them, only waits for pending writes.</summary>
    private void Allocate(Join join, IActorRef asker)
    {
        var span = Spans.Start("allocate addresses", join.Trace);
        addresses.Allocate(
            () =>
                addresses.CommandFor(EndpointOf(join), join.Name, join.Wishes, join.Asker) with
                {
                    MustBeNew = join.MustBeNew,
                },
            endpoint =>
            {
                span?.Dispose();
                HandToEndpoint(join, endpoint, asker);
            },
            asker
        );
    }

    private void HandToEndpoint(Join join, EndpointId endpoint, IActorRef asker)
    {
        var held = network.State.AddressesOf(endpoint);
        var unmet = RequestedAddresses.Unmet(join.Wishes, held);
        if (!unmet.IsEmpty)
        {
            asker.Tell(
                new Refusal(
                    RefusalCodes.EndpointExists,
                    $"endpoint {join.Name} already exists with {string.Join(", ", held)}, not "
                        + $"{string.Join(", ", unmet.Select(RequestedAddresses.Words))}. Remove it first, or use "
                        + "another name."
                )
            );
            return;
        }

        var command = new JoinEndpoint(
            node.Now(join.Asker),
            endpoint,
            network.Id,
            join.Name,
            held,
            join.Sandbox,
            join.Interface
        )
        {
            Routes = join.Routes,
            Parent = join.Parent,
            BringsDefault = join.BringsDefault,
            OtherDefaults = join.OtherDefaults,
            Bandwidth = join.Bandwidth,
        };
        endpoints.Tell(endpoint, new JoinAt(command) { Trace = join.Trace }, asker);
    }
}
