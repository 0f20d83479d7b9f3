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

    private static Uri? Read(string collector) =>
        DaemonSettings
            .Read(
                HoconFiles.Load(null, new Dictionary<string, string> { ["IPVLAND_TELEMETRY_COLLECTOR"] = collector }),
                "/nowhere",
                null
            )
            .Collector;
}
