using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

public sealed class AddressSearchTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Ipvlan)]
    public void Search_finds_the_parents_links_in_moved_to_listed_and_other_namespaces()
    {
        var (moved, listed, other) = (_host.AddSandbox("moved"), _host.AddSandbox("listed"), _host.AddSandbox("other"));
        _host.Ip("link add link eth0 name m0 type ipvlan");
        _host.Ip($"link set m0 netns {KernelText.GetNamespaceName(moved)}");
        _host.Ip("addr add 10.1.0.3/32 dev m0", moved);
        _host.ApplyChecked(new PlugSlave(KernelHost.Slave('b', listed, "10.1.0.2/16", "fd00::4/64")));
        _host.Ip($"link add link eth0 name o0 netns {KernelText.GetNamespaceName(other)} type ipvlan");
        _host.Ip("addr add 10.1.0.5/16 dev o0", other);
        _host.Ip("link add inner type dummy", other);
        _host.Ip("link add link inner name i0 type ipvlan", other);
        _host.Ip("addr add 10.1.0.6/16 dev i0", other);
        var search = new AddressSearch(KernelHost.Eth0, a => !a.IsLinkLocal && a != Ip.Parse("10.1.0.2"), []);

        Assert.Contains("10.1.0.3 m0", Find(search));
        Assert.Contains("fd00::4 eth0", Find(search with { Sandboxes = [listed] }));
        Assert.Equal(["10.1.0.3 m0", "10.1.0.5 o0", "fd00::4 eth0"], Find(search with { IsExhaustive = true }));
        Assert.Equal(
            ["10.1.0.6 i0"],
            Find(search with { Parent = null })
                .Where(f => f.EndsWith("i0", StringComparison.Ordinal) || f.EndsWith("m0", StringComparison.Ordinal))
        );
    }

    [KernelFact(Needs.Ipvlan)]
    public void Repeated_search_sees_each_added_and_deleted_address()
    {
        var sandbox = _host.AddSandbox("c");
        _host.ApplyChecked(new PlugSlave(KernelHost.Slave('b', sandbox, "10.1.0.2/16", "fd00::2/64")));
        var search = new AddressSearch(KernelHost.Eth0, a => a.Low % 16 == 7 && !a.IsLinkLocal, [sandbox]);
        Assert.Empty(Find(search));
        foreach (var address in new[] { "10.1.0.7", "fd00::7" })
        {
            _host.Ip($"addr add {address} dev eth0", sandbox);
            Assert.Equal([$"{address} eth0"], Find(search));
            _host.Ip($"addr del {address} dev eth0", sandbox);
            Assert.Empty(Find(search));
        }
    }

    private List<string> Find(AddressSearch search) =>
        [.. _host.Kernel.FindAddresses(search).Select(f => $"{f.Address} {f.Link.Name}").Order(StringComparer.Ordinal)];
}
