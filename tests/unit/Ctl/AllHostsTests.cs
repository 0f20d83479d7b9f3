using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests aliases and <c>endpoint ls --all-hosts</c>.</summary>
public sealed class AllHostsTests
{
    [Fact]
    public async Task Aliases_are_validated_listed_and_survive_a_restart()
    {
        await using var node = await HttpNode.Start();
        await node.Node.Create("blue", "10.1.0.0/16", ("parent", "eth0"));
        node.Host.Container("c1");
        const string Join = "endpoint join blue --netns c1 --name pg1";

        var invalid = await Tool.Run($"{Join} --alias 'a b'", node.Socket);
        Assert.Contains("invalid alias 'a b'", invalid.Error, StringComparison.Ordinal);
        var tooMany = await Tool.Run($"{Join} --alias {string.Join(',', Enumerable.Range(0, 33))}", node.Socket);
        Assert.Contains("33 exceeds the limit of 32", tooMany.Error, StringComparison.Ordinal);
        Assert.Empty(node.Node.View.Endpoints);

        Assert.Equal(0, (await Tool.Run($"{Join} --alias db --alias sql", node.Socket)).Code);
        Assert.Equal(0, (await Tool.Run($"{Join} --alias db,sql", node.Socket)).Code);
        var changed = await Tool.Run($"{Join} --alias other", node.Socket);
        Assert.Contains("already joined with different names", changed.Error, StringComparison.Ordinal);

        await node.Restart();
        await Eventually.True(() => node.Node.Context.ReadModels.Directory.Current.Count == 1, "it is published");
        var listed = await Tool.Run("endpoint ls --all-hosts --network blue", node.Socket);
        Assert.Matches(@"h1 +pg1 +blue +10\.1\.0\.2/16 +joined +db, ?sql", listed.Out);
        Assert.Equal("", listed.Error);
        Assert.Contains(
            RefusalCodes.EndpointUnknown,
            (await Tool.Run("endpoint rm sql", node.Socket)).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Directory_lists_only_the_requested_Compose_project()
    {
        await using var node = await HttpNode.Start();
        await node.Node.Create("blue", "10.1.0.0/16", ("parent", "eth0"));
        foreach (var project in new[] { "shop", "blog" })
        {
            await node.Node.AssertSuccess<EndpointReply>(
                new JoinEndpointCommand("blue", node.Host.Container(project), project, null, null, "eth0")
                {
                    Names = new() { Project = project },
                }
            );
        }

        await Eventually.True(() => node.Node.Context.ReadModels.Directory.Current.Count == 2, "they are published");
        var listed = await node.Http.GetStringAsync("/v1/directory/endpoints?project=shop");

        Assert.Contains("shop", listed, StringComparison.Ordinal);
        Assert.DoesNotContain("blog", listed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Docker_names_are_shown_and_accepted_while_JSON_keeps_the_generated_names()
    {
        await using var node = await HttpNode.Start();
        var (models, id) = (node.Node.Context.ReadModels, Domains.Endpoint('c'));
        var network = await node.Node.Create(
            "docker-d0ffb595faa9",
            "10.1.0.0/16",
            ("parent", "eth0"),
            ("ipvlan_mode", "l3")
        );
        await node.Node.AssertSuccess<EndpointReply>(new CreateEndpointCommand(network.Value, id, "10.1.0.2", null));
        await node.Node.AssertSuccess<HandOverReply>(new HandOverEndpointCommand(id, "/run/docker/netns/a"));
        await node.Node.AssertSuccess<EndpointReply>(
            new NameEndpointCommand(
                id,
                new()
                {
                    Runtime = "docker",
                    Container = "postgres",
                    Network = "db_net",
                }
            )
        );
        models.Writers.DockerNetworkNames.Current = SortedMap<NetworkId, string>.Empty.SetItem(network, "db_net");
        await Eventually.True(() => models.Directory.Current.FindNetworks("db_net").Any(), "it is published");

        Assert.Matches(" db_net ", await Run("network ls"));
        Assert.Matches("postgres +db_net", await Run("endpoint ls --network db_net"));
        Assert.Matches("postgres +db_net", await Run("endpoint ls --all-hosts --network docker-d0ffb595faa9"));
        await node.Node.Join(network.Value, node.Host.Container("plain"));
        Assert.Matches("plain +db_net", await Run("endpoint ls"));
        Assert.Matches(" db_net ", await Run("route ls"));
        await Eventually.True(() => models.Directory.Current.FindByName("plain").Any(), "it is published");
        var trace = await Tool.Run("trace plain 10.1.9.9", node.Socket);
        Assert.Contains("in network db_net on", trace.Error + trace.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("docker-d0ffb595faa9", trace.Out, StringComparison.Ordinal);
        await AssertMessagesAndExportsUseDockerName();
        foreach (var name in new[] { "postgres", id.Short })
        {
            Assert.Equal(
                $"{id.Short} docker-d0ffb595faa9\n",
                await Run($"endpoint inspect {name} --format '{{{{.name}}}} {{{{.network}}}}'")
            );
        }

        await node.Node.AssertSuccess<EndpointReply>(
            new NameEndpointCommand(id, new() { Namespace = "shop", Pod = "api-0" })
        );
        Assert.Equal($"{id.Short}\n", await Run("endpoint inspect shop/api-0 --format '{{.name}}'"));

        async Task<string> Run(string line) => (await Tool.Run(line, node.Socket)).Out;

        async Task AssertMessagesAndExportsUseDockerName()
        {
            Assert.Equal(
                "nat_allow=blog,docker-d0ffb595faa9 db_net",
                NetworkNames.ReplaceGenerated("nat_allow=blog,docker-d0ffb595faa9 docker-d0ffb595faa9", models)
            );
            var overlap = await Tool.Run("network create --subnet 10.1.0.0/24 other", node.Socket);
            Assert.Matches($"of network db_net.* '-o network={network.Short}'", overlap.Error);
            var file = Path.Combine(Path.GetDirectoryName(node.Socket)!, "export.yaml");
            await File.WriteAllTextAsync(file, await Run("network export"));
            Assert.Contains("  db_net:", await File.ReadAllTextAsync(file), StringComparison.Ordinal);
            Assert.Equal("0 created, 0 updated, 0 removed, 1 unchanged.\n", await Run($"apply -f {file}"));
        }
    }

    [Fact]
    public async Task Stale_endpoints_are_marked_and_incomplete_hosts_are_named_on_stderr()
    {
        await using var node = await FakeNode.Start();
        EndpointSummary row = new("e1", "web", "blue", ["10.1.0.2/16"], "joined", "") { Host = "h2", Stale = true };
        node.On("GET /v1/directory/endpoints", [row], c => c.IReadOnlyListEndpointSummary)
            .On(
                "GET /v1/directory/hosts",
                [new("h1", "1", "current", ""), new("h3", "3", "missing", "host h3 is old.")],
                c => c.IReadOnlyListDirectoryHost
            );

        var result = await Tool.Run(node, "endpoint ls --all-hosts");

        Assert.Matches(@"h2 +web +blue +10\.1\.0\.2/16 +stale", result.Out);
        Assert.Equal((0, "ipvlanctl: note: host h3 is old.\n"), (result.Code, result.Error));
    }
}
