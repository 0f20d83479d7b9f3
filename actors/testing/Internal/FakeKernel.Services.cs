using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Testing.Internal;

// Service addresses. No packet passes between fake kernels, so only a gateway replies to probes.
public sealed partial class FakeKernel
{
    private readonly List<ServiceBinding> _bindings = [];
    private readonly List<ServiceRedirect> _redirects = [];

    private IEnumerable<ObservedAddress> ServiceAddresses =>
        from binding in _bindings
        where binding.Sandbox is null
        join link in _links on binding.Link equals link.Observed().Name.Value
        select new ObservedAddress(link.Index, new(binding.Address, binding.Address.BitWidth)) { IsService = true };

    public ObservedServices ObserveServices(Sandbox? sandbox)
    {
        lock (_lock)
        {
            var links = sandbox is null ? [] : Observe(sandbox).Slaves.Select(s => s.Link).ToList();
            var bindings = _bindings.Where(b => b.Sandbox == sandbox && links.Exists(l => l.Alias == b.Link));
            return new(
                new([.. bindings], [.. _redirects.Where(r => r.Sandbox == sandbox)]),
                [.. links.Where(l => l.Up).Select(l => l.Alias)]
            );
        }
    }

    public IServiceProbe OpenServiceProbe() => new FakeProbe(this);

    private static KernelFault? Set<T>(List<T> objects, T item, bool isPresent)
    {
        objects.Remove(item);
        if (isPresent)
            objects.Add(item);
        return null;
    }

    private KernelFault? Set(SetServiceBinding op) => Set(_bindings, op.Binding, op.IsPresent);

    private KernelFault? Set(SetServiceRedirect op) => Set(_redirects, op.Redirect, op.IsPresent);

    private sealed class FakeProbe(FakeKernel kernel) : IServiceProbe
    {
        private static readonly Ip Gateway = Ip.Parse("192.0.2.254");

        public ImmutableArray<Ip> FindGateways(ServiceBinding binding) => [Gateway];

        public void Send(ProbeTarget target) { }

        public void Confirm(Ip address, string mac, bool isMember) { }

        public ImmutableArray<ProbeReply> Collect() => [new(Gateway, "02:00:00:00:00:fe")];

        public void Announce(ServiceBinding binding, string? mac) { }

        public MemberLink? Inspect(Sandbox sandbox, string alias, ushort? port)
        {
            var (objects, links) = kernel.ObserveServices(sandbox);
            var addresses = objects.Bindings.Where(b => b.Link == alias).Select(b => b.Address);
            return new(sandbox, links.Contains(alias), [new(PortProtocol.Tcp, Ip.Parse("::"))], [.. addresses])
            {
                Redirected = [.. objects.Redirects.Select(r => r.Address)],
            };
        }

        public void Dispose() { }
    }
}
