using System.Net;
using IpvlanActors.Daemon.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

public class ServerShutdownTests
{
    [Fact]
    public async Task In_flight_request_completes_during_shutdown()
    {
        using var requestReceived = new SemaphoreSlim(0);
        using var responseGate = new SemaphoreSlim(0);
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var server = builder.Build();
        server.MapGet("/", async () =>
        {
            requestReceived.Release();
            await responseGate.WaitAsync();
            return "done";
        });
        await server.StartAsync();
        using var http = new HttpClient { BaseAddress = new(server.Urls.Single()) };
        var reply = http.GetStringAsync("/");
        await requestReceived.WaitAsync();
        var drain = ServerShutdown.Drain(server);
        responseGate.Release();
        Assert.Equal("done", await reply);
        await drain;
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync("/"));
    }
}
