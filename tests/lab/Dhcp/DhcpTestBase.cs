using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Like <see cref="LabFactAttribute"/>, but also requires a DHCP server program.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class DhcpFactAttribute : FactAttribute
{
    public DhcpFactAttribute(string program = DhcpLan.Dnsmasq) => Skip = DhcpLan.GetSkipReason(program);
}

/// <summary>Tests with a DHCP server on the router. Each must leave the kernel as it found it.</summary>
public abstract class DhcpTestBase(SingleHostFixture fixture) : IClassFixture<SingleHostFixture>, IAsyncLifetime
{
    protected LabHost Host => fixture.Host;

    private protected DhcpLan Server { get; } = new(fixture.Router);

    protected Netns Router => fixture.Router;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Server.DisposeAsync();
        await LabHost.Clear(Host);
    }

    protected Task CreateNetwork() => Host.CreateNetwork("-o parent=eth0 -o addresses=dhcp lan");

    protected async Task<string> GetAddress(Container container) =>
        (await Host.Ctl.Endpoint(container.Name)).Addresses[0].Split('/')[0];

    protected async Task<EndpointLease> GetLease(Container container) =>
        (await Host.Ctl.Endpoint(container.Name)).Lease!;

    /// <summary>Waits until a server has extended the container's lease beyond its current end.</summary>
    protected async Task WaitForRenewal(Container container)
    {
        var before = await GetLease(container);
        await Eventually.Holds(
            async () => Assert.True((await GetLease(container)).Expires > before.Expires, Server.Log),
            40,
            Host
        );
    }

    /// <summary>Asserts that a join fails for a reason and leaves no endpoint or link.</summary>
    protected async Task AssertJoinFails(string reason)
    {
        var container = await Host.NewContainer();
        var command = LabHost.JoinCommand(container, "lan");
        await Host.AssertRejected(command, "DHCP lease on eth0", reason, await Host.Namespace.Snapshot(), events: null);
        Assert.DoesNotContain(await Host.Ctl.Endpoints(), e => e.Name == container.Name);
        Assert.Equal(["lo"], (await container.Snapshot()).Links.Select(l => l.Name));
    }
}
