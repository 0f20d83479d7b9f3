using System.Net;
using IpvlanActors.Daemon.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

public class LastAnswersTests
{
    [Fact]
    public async Task In_flight_request_completes_during_shutdown()
    {
        using var asked = new SemaphoreSlim(0);
        using var answer = new SemaphoreSlim(0);
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var server = builder.Build();
        server.MapGet("/", async () =>
        {
            asked.Release();
            await answer.WaitAsync();
            return "done";
        });
        await server.StartAsync();
        using var http = new HttpClient { BaseAddress = new(server.Urls.Single()) };
        var reply = http.GetStringAsync("/");
        await asked.WaitAsync();
        var end = ServerShutdown.Drain(server);
        answer.Release();
        Assert.Equal("done", await reply);
        await end;
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync("/"));
    }
}
