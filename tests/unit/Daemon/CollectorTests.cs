using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Telemetry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public class CollectorTests
{
    [Theory]
    [InlineData("http://127.0.0.1:4318", "http://127.0.0.1:4318/v1/traces")]
    [InlineData("http://127.0.0.1:4318/", "http://127.0.0.1:4318/v1/traces")]
    [InlineData("https://otlp.example/otlp", "https://otlp.example/otlp/v1/traces")]
    [InlineData("https://otlp.example/a/b/", "https://otlp.example/a/b/v1/traces")]
    [InlineData("https://user:pw@otlp.example:444/a", "https://otlp.example:444/a/v1/traces")]
    public void OTLP_traces_path_is_appended_to_the_collector_URL(string collector, string endpoint) =>
        Assert.Equal(endpoint, NodeTelemetry.Endpoint(Read(collector)!, "v1/traces").ToString());

    [Theory]
    [InlineData("127.0.0.1:4318")]
    [InlineData("grpc://127.0.0.1:4317")]
    [InlineData("http://127.0.0.1:4318/?key=1")]
    public void Invalid_collector_URL_is_rejected(string collector) =>
        Assert.Contains(
            $"ipvland.telemetry.collector = {collector} must be the URL of an OTLP/HTTP collector",
            Assert.Throws<ConfigException>(() => Read(collector)).Message,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("grpc://user:Tr0ub4dor@127.0.0.1")]
    [InlineData("user:Tr0ub4dor@127.0.0.1:4318")]
    [InlineData("http://user:a/b@Tr0ub4dor@127.0.0.1?x")]
    public void Error_hides_the_password(string collector) =>
        Assert.DoesNotMatch("Tr0ub4dor", Assert.Throws<ConfigException>(() => Read(collector)).Message);

    [Fact]
    public async Task Password_is_sent_and_a_refusal_is_reported_until_an_export_succeeds()
    {
        var (reports, server) = (new List<string?>(), new FakeCollector());
        using var handler = new CollectorHandler(Read("http://me:p%40ss@otlp.example")!, c => reports.Add(c?.Text));
        handler.InnerHandler = server;
        using var client = new HttpClient(handler) { BaseAddress = new("http://otlp.example") };

        await client.GetAsync(new Uri("/401", UriKind.Relative));
        await client.GetAsync(new Uri("/200", UriKind.Relative));

        Assert.Equal($"Basic {Convert.ToBase64String("me:p@ss"u8)}", server.Authorization);
        Assert.Equal(["failed to export to the collector at otlp.example: HTTP status 401", null], reports);
    }

    private static Uri? Read(string collector) =>
        DaemonSettings
            .Read(
                HoconFiles.Load(null, new Dictionary<string, string> { ["IPVLAND_TELEMETRY_COLLECTOR"] = collector }),
                "/nowhere",
                null
            )
            .Collector;

    /// <summary>Replies with the status that the path names.</summary>
    private sealed class FakeCollector : HttpMessageHandler
    {
        public string? Authorization { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Authorization = request.Headers.Authorization?.ToString();
            var status = Enum.Parse<System.Net.HttpStatusCode>(request.RequestUri!.AbsolutePath[1..]);
            return Task.FromResult(new HttpResponseMessage(status));
        }
    }
}
