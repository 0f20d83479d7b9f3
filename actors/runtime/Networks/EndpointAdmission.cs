using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Admits endpoints to the network. Each method validates a request, allocates addresses and returns the message for
/// the endpoint actor, which journals the endpoint and creates its link.
/// </summary>
internal sealed class EndpointAdmission(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    AddressAllocator addresses
)
{
    public async ActorTask<Result<AdmittedEndpoint>> Join(Join join)
    {
        var placement = await InspectSandbox(join);
        if (placement.Refusal is { } unsuitable)
            return unsuitable;

        using var span = Spans.Start("allocate addresses", join.Trace);
        var holder = await addresses.Allocate(() =>
            addresses.CreateCommand(ResolveEndpointId(join), join.Name, join.RequestedAddresses, join.Caller) with
            {
                MustBeNew = join.MustBeNew,
                Identity = ContainerIdentity.Of(join.Endpoint, join.Name, join.Names, join.Interface),
            }
        );
        if (holder.Refusal is { } refusal)
            return refusal;

        var allocated = network.State.GetAddresses(holder.Value);
        if (RequestedAddresses.GetUnsatisfied(join.RequestedAddresses, allocated) is { IsEmpty: false } unmet)
        {
            return new Refusal(
                RefusalCodes.EndpointExists,
                $"endpoint {join.Name} already exists with {string.Join(", ", allocated)}, not "
                    + $"{string.Join(", ", unmet.Select(RequestedAddresses.Format))}. Remove it first, or use "
                    + "another name."
            );
        }

        var lease = network.State.GetLease(holder.Value);
        if (lease is { Loss: not null }) // See LeaseRules.CanJoinWithoutLease.
            allocated = allocated.Remove(lease.Address);
        var command = new JoinEndpoint(
            node.Now(join.Caller),
            holder.Value,
            network.Id,
            join.Name,
            RequestedAddresses.WithPrefixLengths(allocated, join.LinkPrefixes),
            join.Sandbox,
            join.Interface
        )
        {
            Spec = join.Spec,
            Names = join.Names,
            Lease = lease?.Options,
            Parent = placement.Value.Parent,
            OtherDefaults = placement.Value.OtherDefaults,
        };
        return new JoinWithAddresses(command) { Trace = join.Trace };
    }

    /// <summary>Admits a container runtime's endpoint, which takes over its reserved addresses.</summary>
    public async ActorTask<Result<AdmittedEndpoint>> Create(Create create)
    {
        var (endpoint, name) = (create.Endpoint, create.Endpoint.Short);
        ImmutableArray<Prefix> requested = [.. new[] { create.Ip4, create.Ip6 }.OfType<Ip>().Select(Prefix.Single)];
        var holder = await addresses.Allocate(() =>
            addresses.CreateCommand(endpoint, name, requested, create.Caller) with
            {
                ConsumesReservation = true,
            }
        );
        if (holder.Refusal is { } refusal)
            return refusal;

        var allocated = network.State.GetAddresses(endpoint);
        if (PublishedPorts.GetNotice(create.Ports, allocated) is { } note)
            network.Log.Warning("endpoint {Endpoint} of network {Network}: {Note}", name, Name, note);
        return new CreateWithAddresses(
            new(node.Now(create.Caller), endpoint, network.Id, name, allocated, create.BringsDefault)
            {
                Ports = create.Ports,
                Published = create.Published,
                Lease = network.State.GetLease(endpoint)?.Options,
            }
        );
    }

    /// <summary>
    /// Admits a container link that is missing from a lost or outdated journal. Its addresses go through normal
    /// allocation, so that the registry decides ownership.
    /// </summary>
    public async ActorTask<Result<AdmittedEndpoint>> Adopt(OrphanedLink link)
    {
        if (network.PendingState.Spec is not { } spec)
            return AddressAllocator.NotAttached;
        if (spec.UsesDhcp)
        {
            return new Refusal(
                RefusalCodes.LeaseFailed,
                $"the DHCP lease of container link {link.Slave.Link.Name} is missing from the journal and cannot be "
                    + "renewed. Restart the container"
            );
        }

        ImmutableArray<Prefix> requested =
        [
            .. link.Addresses.Where(a => spec.FindSubnet(a) is not null).Select(Prefix.Single),
        ];
        if (requested.IsEmpty)
        {
            return new Refusal(
                RefusalCodes.AddressInvalid,
                $"container link {link.Slave.Link.Name} has no address in a subnet of network {spec.Name}"
            );
        }

        var name = link.ChooseName(n => network.PendingState.FindHolderByName(n) is { } id && id != link.Endpoint);
        var holder = await addresses.Allocate(
            () => addresses.CreateCommand(link.Endpoint, name, requested),
            isAdoption: true
        );
        if (holder.Refusal is { } refusal)
            return refusal;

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
        return new AdoptWithAddresses(link.Endpoint, link.CreateAdoptionCommands(node.Now(), name, allocated, spec));
    }

    private string? Name => network.State.Spec?.Name;

    /// <summary>An existing endpoint with the same name keeps its ID and addresses.</summary>
    private EndpointId ResolveEndpointId(Join join) =>
        network.PendingState.FindHolderByName(join.Name) ?? join.Endpoint;

    /// <summary>
    /// Reads the container's links from the kernel if it holds the parent link or other endpoints. The journal could
    /// mislead: it may still list the endpoints of a dead container that had the same namespace inode.
    /// </summary>
    private async ActorTask<Result<Placement>> InspectSandbox(Join join)
    {
        var endpoint = ResolveEndpointId(join);
        var isShared =
            !join.Sandbox.IsHost && node.View.Current.GetEndpointsIn(join.Sandbox).Any(e => e.Endpoint != endpoint);
        if (!isShared && network.PendingState.Parent is not { Made: ParentKind.Container })
            return new Placement(null, Families.None);

        var sandbox = await network.WaitFor(services.Netlink.ReadSandbox(join.Sandbox), NetworkServices.KernelFailure);
        if (sandbox.Refusal is { } failure)
            return failure;
        if (network.PendingState.Spec is not { } spec)
            return AddressAllocator.NotAttached;

        var view = node.View.Current;
        var otherDefaults = ContainerRoutes.GetOtherDefaultFamilies(endpoint, join.Spec, sandbox.Value, view);
        if (network.PendingState.Parent is not { Made: ParentKind.Container } parent)
            return new Placement(null, otherDefaults);
        var (link, refusal) = ParentRules.ResolveInSandbox(sandbox.Value, spec, parent.Name, view);
        return link is null ? refusal! : new Placement(link, otherDefaults);
    }

    /// <summary>The parent link inside the container, if any, and the families that have a default route.</summary>
    private sealed record Placement(LinkName? Parent, Families OtherDefaults);
}
