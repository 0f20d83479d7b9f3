using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.ServiceAddresses;

/// <summary>Tests one host's journal, kernel and status with a service address.</summary>
[Trait("run", "ci")]
public sealed class ServiceAddressNodeTests : IAsyncLifetime
{
    private const string Address = "10.1.0.3";

    private readonly ClusterHost _host;

    public ServiceAddressNodeTests()
    {
        var port = FreePort.Take(1)[0];
        _host = new("h1", "10.0.0.1", port, port);
    }

    public async Task InitializeAsync()
    {
        await _host.Start();
        await Eventually.True(() => _host.ReadModels.Catalogue.Current.Hosts.Count == 1, "the host registers");
        var create = TestNode.BuildCreate(
            "lan",
            "10.1.0.0/24",
            ("parent", "eth0"),
            ("service_address", $"{Address}@web")
        );
        Assert.IsType<NetworkReply>(await _host.Ask(create));
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Holder_keeps_its_claim_across_a_restart_and_a_sibling_follows_it()
    {
        var first = await Join("a", new() { Aliases = ["web"] });
        await WaitForHolder(first);
        var second = await Join("b", new() { Aliases = ["WEB"] });
        Assert.Equal(I("10.1.0.4"), second.Addresses[0].Address);

        await _host.Stop();
        var writes = _host.Kernel.Writes;
        await _host.Start();
        await Eventually.True(() => _host.ReadModels.ReadyMembers.Current.Count == 2, "both members are ready");
        Assert.Equal(1, Assert.Single(_host.View.Endpoints[first.Endpoint].Held!).Claim);
        Assert.Equal(writes, _host.Kernel.Writes);

        await _host.Ask(new RemoveEndpointCommand("a"));
        await WaitForHolder(second);
        Assert.Equal(2, Assert.Single(_host.View.Endpoints[second.Endpoint].Held!).Claim);
        await Eventually.True(
            () => _host.Kernel.ObserveServices(first.Sandbox).Objects.Redirects.IsEmpty,
            "the former holder's redirect is deleted"
        );
    }

    [Fact]
    public async Task Host_that_has_lost_its_journal_reports_the_NAT_address_that_it_keeps()
    {
        await Join("a", EndpointNames.None);
        await _host.Stop();
        _host.Kernel.Apply([new SetServiceBinding(new(I("10.0.0.80"), null, "eth0"), IsPresent: true)]);
        _host.LoseJournal();
        await _host.Start();

        await Eventually.True(
            () =>
                NodeHealth
                    .Evaluate(_host.ReadModels)
                    .Any(c => c.Text.Contains("has kept the service address 10.0.0.80", StringComparison.Ordinal)),
            "the address is reported"
        );
    }

    [Fact]
    public async Task Pod_is_no_member()
    {
        await Join("a", new() { Runtime = EndpointNames.Kubernetes, Pod = "web" });
        await Eventually.True(() => _host.ReadModels.Directory.Current.Count == 1, "the directory has the pod");
        var condition = Assert.Single(NodeHealth.Evaluate(_host.ReadModels), c => c.Code == "service-address-vacant");
        Assert.Contains("no container matches 'web'", condition.Text, StringComparison.Ordinal);
    }

    /// <summary>Most of these deletions precede the first inspection that could have seen the redirect.</summary>
    [Fact]
    public async Task Redirect_is_restored_however_soon_it_is_deleted()
    {
        var holder = await Join("c1", new() { Aliases = ["web"] });
        var redirect = new ServiceRedirect(I(Address), holder.Addresses[0].Address, holder.Sandbox);
        for (var round = 0; round < 3; round++)
        {
            await Eventually.True(() => IsRedirected(), "the redirect exists", seconds: 20); // before the next full run
            _host.Kernel.Apply([new SetServiceRedirect(redirect, IsPresent: false)]);
        }

        bool IsRedirected() => _host.Kernel.ObserveServices(holder.Sandbox).Objects.Redirects.Contains(redirect);
    }

    private async Task<EndpointState> Join(string name, EndpointNames names)
    {
        _host.Kernel.AddSandbox($"/run/netns/{name}");
        Assert.IsType<EndpointReply>(await _host.Ask(TestNode.BuildJoin("lan", name) with { Names = names }));
        return _host.View.Endpoints.Values.Single(e => e.Name == name);
    }

    private Task WaitForHolder(EndpointState endpoint) =>
        Eventually.True(
            () =>
                _host.Kernel.ObserveServices(endpoint.Sandbox).Objects is { Bindings: [_], Redirects: [var redirect] }
                && redirect == new ServiceRedirect(I(Address), endpoint.Addresses[0].Address, endpoint.Sandbox)
                && _host.ReadModels.Directory.Current.FindHolder(I(Address))?.Endpoint == endpoint.Endpoint,
            $"{endpoint.Name} has the address"
        );
}
