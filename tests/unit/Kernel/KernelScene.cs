using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Kernel;

/// <summary>A host's journaled state and a fake kernel, which <see cref="Reconcile"/> updates to match it.</summary>
internal sealed class KernelScene
{
    private ulong _epoch;

    public KernelScene()
    {
        Kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8:1::1/64");
        Kernel.AddLink("eth1", "192.168.7.1/24");
        // A route added by another program, which ipvland must never modify.
        Kernel.AddRoute(new(P("10.99.0.0/16"), RouteKind.Unicast, I("10.0.0.254"), Link("eth0"), 0, 4));
        View = HostView.Empty.Apply(PersistenceIds.Host, new HostBorn(At(), HostA));
    }

    public FakeKernel Kernel { get; } = new();

    public HostView View { get; set; }

    public List<Route> PeerRoutes { get; } = [];

    public DesiredKernel Desired => DesiredKernel.From(View, PeerRoutes);

    /// <summary>Attaches a network to this host. The digit determines its ID and its subnet's second octet.</summary>
    public KernelScene Attach(char digit, string options, ParentLink? parent = null)
    {
        var spec = Spec($"10.{digit}.0.0/16 2001:db8:{digit}000::/64", options, name: $"n{digit}");
        if (parent is null)
        {
            var (link, refusal) = ParentRules.Resolve(Network(digit), spec, "h1", null, Kernel.Observe([]));
            Assert.Null(refusal);
            parent = link!;
        }

        ApplyEvent(digit, new NetworkAttached(At(), Network(digit), spec, parent, Noon));
        if (parent.Made is ParentKind.Vlan or ParentKind.Dummy)
            ApplyEvent(digit, new ParentLinkCreated(At(), parent));
        ApplyEvent(digit, new BlockReceived(At(), P($"10.{digit}.0.0/26"), (long)++_epoch));
        ApplyEvent(digit, new BlockReceived(At(), P($"2001:db8:{digit}000::/122"), (long)++_epoch));
        return this;
    }

    public void Detach(char digit) => ApplyEvent(digit, new NetworkDetached(At()));

    /// <summary>Connects a container to a network, by default in a new network namespace (sandbox).</summary>
    /// <param name="parent">The name of an externally created parent link inside the sandbox.</param>
    public KernelScene Join(
        char network,
        char endpoint,
        string? sandbox = null,
        bool ipv6 = true,
        string? parent = null
    )
    {
        var id = PersistenceIds.Endpoint(Endpoint(endpoint));
        var path = $"/run/netns/{sandbox ?? $"c{endpoint}"}";
        var resolvedSandbox = Kernel.ResolveSandbox(path).Sandbox ?? Kernel.AddSandbox(path);
        if (parent is not null && Kernel.Observe([resolvedSandbox]).Sandboxes.Single().UnmanagedLinks.IsEmpty)
            Kernel.AddSandboxLink(path, parent);
        ImmutableArray<InterfaceAddress> addresses = [InterfaceAddress.Parse($"10.{network}.0.{(int)endpoint}/16")];
        if (ipv6)
            addresses = addresses.Add(InterfaceAddress.Parse($"2001:db8:{network}000::{endpoint}/64"));
        View = View.Apply(
                id,
                new EndpointCreated(At(), Endpoint(endpoint), Network(network), $"c{endpoint}", addresses)
            )
            .Apply(
                id,
                new EndpointJoined(At(), resolvedSandbox, Link($"eth{network}"))
                {
                    Parent = parent is null ? null : Link(parent),
                }
            );
        return this;
    }

    public void Leave(char endpoint) =>
        View = View.Apply(PersistenceIds.Endpoint(Endpoint(endpoint)), new EndpointLeft(At(), LeaveReason.Asked));

    public KernelDelta Delta() => KernelDelta.Between(Desired, Observe());

    /// <summary>Observes the kernel and applies the delta until it is empty, as the reconciler does.</summary>
    /// <returns>The number of rounds that applied operations.</returns>
    public int Reconcile(int maxRounds = 6)
    {
        for (var round = 0; round < maxRounds; round++)
        {
            var delta = Delta();
            if (delta.Ops.IsEmpty)
                return round;
            Kernel.Apply(delta.Ops);
        }

        Assert.Empty(Delta().Ops);
        return maxRounds;
    }

    public ObservedKernel Observe() =>
        Kernel.Observe([.. View.Endpoints.Values.Select(e => e.Sandbox).OfType<Sandbox>().Distinct()]);

    /// <summary>Returns the pending operations as iproute2 commands.</summary>
    public string[] GetPendingCommands() => [.. Delta().Ops.Select(o => KernelText.Format(o))];

    private void ApplyEvent(char network, HostNetworkEvent e) =>
        View = View.Apply(PersistenceIds.HostNetwork(HostA, Network(network)), e);
}
