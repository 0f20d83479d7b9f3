using IpvlanActors.Client.Events;
using IpvlanActors.Tests.Unit.Clients;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class SharedEventsTests(TestPostgres postgres)
{
    [PostgresFact]
    public async Task Subscriber_resumes_the_events_of_a_PostgreSQL_registry_after_its_restart()
    {
        var port = FreePort.Next();
        await using var host = new ClusterHost("h1", "10.0.0.1", port, port) { Database = postgres.CreateDatabase() };
        await host.Start();
        await Create("early", "10.1.0.0/16");
        await using var service = new EventRecorder(host);
        var live = await service.Subscribe<NetworkCreated>();
        await Create("web", "10.2.0.0/16");
        await Eventually.True(() => live.Count > 1, "the event arrives");

        await host.Stop();
        await host.Start();
        await Create("db", "10.3.0.0/16");

        await Eventually.True(() => live.Count > 2, "the subscription continues", seconds: 60);
        Assert.Equal(["web", "db"], live.Skip(1).Cast<NetworkCreated>().Select(e => e.Name));

        async Task Create(string name, string subnet)
        {
            await Eventually.True(
                () => host.ReadModels.Cluster.Current.IsRegistryHere,
                "the registry runs",
                seconds: 60
            );
            var create = TestNode.BuildCreate(name, subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
            Assert.IsType<NetworkReply>(await host.Ask(create));
        }
    }
}
