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
    public void Join(Join join, IActorRef replyTo)
    {
        var endpoint = ResolveEndpointId(join);
        var isShared =
            !join.Sandbox.IsHost && node.View.Current.GetEndpointsIn(join.Sandbox).Any(e => e.Endpoint != endpoint);
        if (!isShared && network.PendingState.Parent is not { Made: ParentKind.Container })
        {
            Allocate(join, replyTo);
            return;
        }

        network.ContinueWith(
            services.Netlink.ReadSandbox(join.Sandbox),
            sandbox => ValidateAndAllocate(sandbox, join, endpoint, replyTo),
            e => replyTo.Tell(NetworkServices.KernelTimeoutRefusal(e))
        );
    }

    /// <summary>An endpoint of that name keeps its id and addresses.</summary>
    private EndpointId ResolveEndpointId(Join join) =>
        network.PendingState.FindHolderByName(join.Name) ?? join.Endpoint;

    /// <summary>
    /// Validates the join against the namespace before changing anything. A parent inside the container must exist.
    /// Earlier endpoints are checked too, because a dead container's endpoints may still be recorded and namespace
    /// inode numbers are quickly reused.
    /// </summary>
    private void ValidateAndAllocate(ObservedSandbox sandbox, Join join, EndpointId endpoint, IActorRef replyTo)
    {
        if (network.PendingState.Spec is not { } spec)
        {
            replyTo.Tell(AddressAllocator.NotAttached);
            return;
        }

        var view = node.View.Current;
        if (network.PendingState.Parent is { Made: ParentKind.Container } parent)
        {
            var (link, refusal) = ParentRules.ResolveInSandbox(sandbox, spec, parent.Name, view);
            if (link is null)
            {
                replyTo.Tell(refusal!);
                return;
            }

            join = join with { Parent = link };
        }

        var others = ContainerRoutes.GetOtherDefaultFamilies(endpoint, join.BringsDefault, sandbox, view);
        Allocate(join with { OtherDefaults = others }, replyTo);
    }

    /// <summary>Allocates addresses. If the endpoint already has them, only waits for pending writes.</summary>
    private void Allocate(Join join, IActorRef replyTo)
    {
        var span = Spans.Start("allocate addresses", join.Trace);
        addresses.Allocate(
            () =>
                addresses.CreateCommand(ResolveEndpointId(join), join.Name, join.RequestedAddresses, join.Caller) with
                {
                    MustBeNew = join.MustBeNew,
                },
            endpoint =>
            {
                span?.Dispose();
                ForwardToEndpoint(join, endpoint, replyTo);
            },
            replyTo
        );
    }

    private void ForwardToEndpoint(Join join, EndpointId endpoint, IActorRef replyTo)
    {
        var allocated = network.State.GetAddresses(endpoint);
        var unmet = RequestedAddresses.GetUnsatisfied(join.RequestedAddresses, allocated);
        if (!unmet.IsEmpty)
        {
            replyTo.Tell(
                new Refusal(
                    RefusalCodes.EndpointExists,
                    $"endpoint {join.Name} already exists with {string.Join(", ", allocated)}, not "
                        + $"{string.Join(", ", unmet.Select(RequestedAddresses.Format))}. Remove it first, or use "
                        + "another name."
                )
            );
            return;
        }

        var command = new JoinEndpoint(
            node.Now(join.Caller),
            endpoint,
            network.Id,
            join.Name,
            allocated,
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
        endpoints.Tell(endpoint, new JoinWithAddresses(command) { Trace = join.Trace }, replyTo);
    }
}
