using Akka.Actor;
using Akka.Hosting;
using IpvlanActors.Client;
using IpvlanActors.Hosting;
using IpvlanActors.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Tenants.Service;
using Xunit;

namespace Tenants.Tests;

public sealed class TenantActorTests
{
    [Fact]
    public async Task Actor_attaches_a_container_after_a_refusal_and_records_its_events()
    {
        await using var cluster = await IpvlanTestCluster.Start(hosts: 2);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("tenants", akka =>
            akka.WithIpvlanClient(options => options.Contacts = cluster.Contacts).WithTenants()
        );
        using var host = builder.Build();
        await host.StartAsync();
        var tenants = host.Services.GetRequiredService<IRequiredActor<TenantActor>>().ActorRef;
        cluster["h2"].AddContainer("web");

        cluster.RefuseNext<JoinEndpoint>("address-in-use");
        var refused = await tenants.Ask<RequestRefused>(new Attach(7, "h2", "web"));
        Assert.Equal("address-in-use", refused.Code);

        var endpoint = await tenants.Ask<EndpointInfo>(new Attach(7, "h2", "web"));
        Assert.Equal(endpoint.Addresses, cluster["h2"].GetAddresses("web"));

        await host.Services.GetRequiredService<ActorSystem>().GetIpvlanClient().RemoveEndpoint(endpoint.Id);
        Assert.Equal(
            [
                "tenant-7 was created",
                $"tenant-7-web got {endpoint.Addresses[0]} on h2",
                "tenant-7-web was removed from h2",
            ],
            (await WaitForActivity(tenants, count: 3)).Order(StringComparer.Ordinal)
        );
        await host.StopAsync();
    }

    private static async Task<IReadOnlyList<string>> WaitForActivity(IActorRef tenants, int count)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            var activity = await tenants.Ask<IReadOnlyList<string>>(new GetActivity());
            if (activity.Count >= count || deadline.IsCancellationRequested)
                return activity;
            await Task.Delay(50);
        }
    }
}
