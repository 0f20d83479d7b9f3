using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests recovery after ipvland or dockerd crashes or loses state.</summary>
public sealed class PluginRecoveryTests : DockerPluginTestBase
{
    [Fact]
    public async Task Docker_endpoints_and_addresses_are_released_after_a_reboot()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24");
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        var state = Node.View.Endpoints.Values.Single();
        Assert.True(state is { IsHandedOver: true, IsJoined: true });
        Machine.BootId = "another boot";
        Machine.Kernel.RemoveLink("iv-" + state.Endpoint.Short);

        await Restart();

        await Eventually.True(() => Node.View.Endpoints.IsEmpty, "the endpoint is released");
        await Eventually.True(() => Node.View.Networks.Values.Single().Holders.IsEmpty, "its address is free");
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest('a', 'b'));
        await StartContainer(pool, 'a', 'c', "10.1.0.2/24");
    }

    [Fact]
    public async Task Restarted_dockerd_can_request_the_address_of_an_existing_endpoint_only_once()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24");
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        await CallOk("IpamDriver.RequestPool", Pool("10.1.0.0/24"));
        await CallOk("IpamDriver.RequestAddress", Gateway(pool));
        Assert.Equal(
            "10.1.0.2/24",
            Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "10.1.0.2")), "Address")
        );
        Assert.Contains(
            "Address already in use: 10.1.0.2",
            await CallForError("IpamDriver.RequestAddress", Address(pool, "10.1.0.2")),
            StringComparison.Ordinal
        );
        Assert.Single(Node.View.Endpoints);
    }

    [Theory]
    [InlineData(true, 200, "NetworkDriver")]
    [InlineData(false, 503, "failed to start. Its log has the cause. [busy]")]
    public async Task A_call_that_comes_before_the_node_is_ready_waits_for_it(bool starts, int status, string text)
    {
        var settings = new DockerSettings(
            "on",
            Path.Combine(Path.GetDirectoryName(Machine.Journal)!, "docker", "ipvland.sock"),
            Api: "",
            AutoCreate: false
        );
        var ready = new TaskCompletionSource<DockerService>();
        await using var server = await DockerServer.Start(settings, ready);
        using var http = new HttpClient(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancel) =>
                {
                    var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await socket.ConnectAsync(new UnixDomainSocketEndPoint(settings.Socket), cancel);
                    return new NetworkStream(socket, ownsSocket: true);
                },
            }
        );
        var request = RequestObserver.WaitForRequest(server);
        var response = http.PostAsync("http://plugin/Plugin.Activate", null);
        await request;
        Assert.False(response.IsCompleted);
        DockerPlugin plugin = new(new(Node.DaemonNode), Node.Context.ReadModels, new(null), null, static () => { });
        if (starts)
            ready.SetResult(new(plugin, Node.System.Log));
        else
            ready.SetCanceled();
        Assert.Equal(status, (int)(await response).StatusCode);
        Assert.Contains(text, await (await response).Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unused_address_reservation_is_released_after_a_restart()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24");
        Assert.Equal("10.1.0.2/24", Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "")), "Address"));
        await Restart();
        await Eventually.True(() => Node.View.Networks.Values.Single().Holders.IsEmpty, "the address is free");
        // The endpoint can still be created as long as the address is free.
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
    }

    [Fact]
    public async Task Orphaned_host_link_is_deleted_but_a_link_awaiting_Docker_is_kept()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24");
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24"));
        var link = Text((await CallOk("NetworkDriver.Join", Join('a', 'b')))["InterfaceName"]!.AsObject(), "SrcName");
        Assert.Equal(0, (await Node.Reconcile()).Writes);
        Assert.Contains(link, Machine.Kernel.ToString(), StringComparison.Ordinal);
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest('a', 'b'));
        Assert.DoesNotContain(link, Machine.Kernel.ToString(), StringComparison.Ordinal);

        Machine.Kernel.AddSlaveLink(link, "eth0", Node.View.Networks.Keys.Single(), EndpointId.Parse(new('b', 32)));
        await Eventually.True(
            () => !Machine.Kernel.ToString().Contains(link, StringComparison.Ordinal),
            "the orphaned link is deleted"
        );
    }

    [Fact]
    public async Task Endpoint_forgotten_by_Docker_is_released_even_if_its_link_is_in_a_container()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"));
        await StartContainer(pool, 'a', 'b', "10.1.0.2/24");
        var link = Text((await CallOk("NetworkDriver.Join", Join('a', 'b')))["InterfaceName"]!.AsObject(), "SrcName");
        Machine.Kernel.AddSandbox("/run/docker/netns/b");
        Machine.Kernel.MoveLinkToSandbox(link, "/run/docker/netns/b", "eth0");
        var kernel = Machine.Kernel.ToString();
        await CallOk("NetworkDriver.Join", Join('a', 'b')); // retry: the link was moved, so none is created
        Assert.Equal(kernel, Machine.Kernel.ToString());

        await Node.AssertSuccess<EndpointReply>(new ForgetEndpointCommand(EndpointId.Parse(new('b', 32))));

        Assert.DoesNotContain("type ipvlan", Machine.Kernel.ToString(), StringComparison.Ordinal);
        Assert.Empty(Node.View.Endpoints);
        Assert.Empty(Node.View.Networks.Values.Single().Holders);
    }

    [Fact]
    public async Task Retry_with_an_empty_body_is_refused_so_that_dockerd_rolls_back() =>
        Assert.Contains(
            "Retry the command. [busy]",
            await CallForError("NetworkDriver.Join", ""),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("endpoint-join.allocated", "NetworkDriver.CreateEndpoint")]
    [InlineData("endpoint-create.journaled", "NetworkDriver.CreateEndpoint")]
    [InlineData("endpoint-handover.journaled", "NetworkDriver.Join")]
    [InlineData("endpoint-handover.made", "NetworkDriver.Join")]
    [InlineData("endpoint-leave.unplugged", "NetworkDriver.DeleteEndpoint")]
    [InlineData("endpoint-rm.journaled", "NetworkDriver.DeleteEndpoint")]
    [InlineData("network-bind.journaled", "NetworkDriver.CreateNetwork")]
    [InlineData("network-create.linked", "NetworkDriver.CreateNetwork")]
    public async Task Call_interrupted_by_a_crash_succeeds_when_dockerd_retries(string point, string method)
    {
        (string Method, string Body)[] calls =
        [
            ("NetworkDriver.CreateNetwork", Network('a', "10.1.0.0/24", ("parent", "eth0.10"))),
            ("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.2/24")),
            ("NetworkDriver.Join", Join('a', 'b')),
            ("NetworkDriver.DeleteEndpoint", IdRequest('a', 'b')),
            ("NetworkDriver.DeleteNetwork", IdRequest('a')),
        ];
        var before = Machine.Kernel.ToString();
        foreach (var (name, body) in calls)
        {
            if (name == method)
            {
                Node.CrashAt(point);
                var interruptedCall = Docker.Call(name, body);
                await Node.WaitForCrash();
                await Restart();
            }

            await CallOk(name, body);
        }

        Assert.Equal((0, 0), (Node.View.Networks.Count, Node.View.Endpoints.Count));
        await Eventually.True(() => before == Machine.Kernel.ToString(), $"{before}\nbut got\n{Machine.Kernel}");
        await Node.WaitUntilConsistent();
    }
}
