extern alias ctl;

using System.Formats.Tar;
using System.IO.Compression;
using ctl::IpvlanActors.Ctl.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

public sealed class SupportBundleTests
{
    [Theory]
    [InlineData("a -----BEGIN EC PRIVATE KEY-----\nMHcCAQ\n-----END EC PRIVATE KEY----- b", "a [removed] b")]
    [InlineData("invalid token 'ipvl1-0123abc-4567def'", "invalid token '[removed]'")]
    [InlineData("Host=db;Password=hunter2;Port=1", "Host=db;Password=[removed];Port=1")]
    [InlineData("https://user:hunter2@example.org/v1", "https://[removed]@example.org/[removed]")]
    [InlineData("""["Traefik.http.x.users=admin","tier=db","caddy=a"]""", """["[removed]","tier=db","[removed]"]""")]
    [InlineData("amqp://me@example.org:hun@ter2@example.org", "amqp://[removed]@example.org")]
    [InlineData("redis://:hunter2@example.org/0", "redis://[removed]@example.org/0")]
    [InlineData("https://hunter2@example.org", "https://[removed]@example.org")]
    [InlineData("postgres://user:hun/ter2@example.org/db", "postgres://[removed]")]
    [InlineData("wss://example.org/hunter2", "wss://example.org/[removed]")]
    [InlineData("at http://example.org/?key=hunter2.", "at http://example.org/[removed]")]
    [InlineData("redis://example.org/0?key=hunter2", "redis://example.org/0?[removed]")]
    [InlineData("""["secret=a","API_TOKEN=b","tier=db"]""", """["secret=[removed]","API_TOKEN=[removed]","tier=db"]""")]
    [InlineData("""{"db.password": "a","owner":"b"}""", """{"db.password": "[removed]","owner":"b"}""")]
    [InlineData("""["DB_PASS=a b;c\"d","passed=yes"]""", """["DB_PASS=[removed]","passed=yes"]""")]
    [InlineData("""["widget.key=a","monkey=b"]""", """["widget.key=[removed]","monkey=b"]""")]
    [InlineData("slack.webhook=https://example.org/hunter2", "slack.webhook=[removed]")]
    [InlineData("collector = user:hun@ter2@127.0.0.1:4318 must", "collector = user:[removed]@127.0.0.1:4318 must")]
    [InlineData("""{"dsn":"u:hunter2@tcp(db:3306)/x"}""", """{"dsn":"u:[removed]@tcp(db:3306)/x"}""")]
    [InlineData("""["private_key=a","Authorization=b c"]""", """["private_key=[removed]","Authorization=[removed]"]""")]
    [InlineData("""["{\u0022password\u0022:\u0022a\u0022}"]""", """["{\u0022password\u0022:[removed]"]""")]
    [InlineData("""["{\\\u0022password\\\u0022:1234}"]""", """["{\\\u0022password\\\u0022:[removed]"]""")]
    [InlineData("""["{\u0027password\u0027: \u0027a\u0027}"]""", """["{\u0027password\u0027:[removed]"]""")]
    [InlineData("{'password': 'a'}", "{'password': '[removed]")]
    [InlineData("a=1001:hunter2@db b=_app:hunter2@db", "a=1001:[removed]@db b=_app:[removed]@db")]
    [InlineData("a=me@example.org:hunter2@smtp b=:hunter2@db", "a=me@example.org:[removed]@smtp b=:[removed]@db")]
    [InlineData("""["{\"password\": \"a\"}"]""", """["{\"password\":[removed]"]""")]
    [InlineData("service_address=10.0.0.3:80@db service_address=fd00:1::5@db image=alpine:3@sha256:0a", null)]
    [InlineData("type filter hook input priority 0;", null)]
    [InlineData("akka.tcp://ipvland@h1:4053 and prometheus.example.org", null)]
    [InlineData("""{"text":"shop, label a=b c, label d=e"}""", """{"text":"shop, label a=[removed]"}""")]
    [InlineData("container a, labels b=c d=e", "container a, labels b=[removed]")]
    [InlineData("updated; changed label owner from a to b", "updated; changed label owner [removed]")]
    public void Secret_is_removed_from_any_file(string text, string? expected) =>
        Assert.Equal(expected ?? text, WriteAndRead(new("log.txt", text)));

    [Theory]
    [InlineData("""[{"names":{"labels":["a=b=c"]}}]""", """[{"names":{"labels":["a=[removed]"]}}]""")]
    [InlineData("""{"labels":{"labels":"b"},"name":"c"}""", """{"labels":{"labels":"[removed]"},"name":"c"}""")]
    [InlineData("""{"labels":null,"aliases":["a=b"]}""", """{"labels":null,"aliases":["a=b"]}""")]
    public void Listing_keeps_only_the_keys_of_labels(string json, string expected) =>
        Assert.Equal(expected, WriteAndRead(new("endpoints.json", json)));

    [Fact]
    public void Events_keep_only_the_keys_of_labels() =>
        Assert.Equal(
            "event: journal\ndata: {\"labels\":{\"a\":\"[removed]\"}}\n\n",
            WriteAndRead(new("daemon/events.txt", "event: journal\ndata: {\"labels\":{\"a\":\"b\"}}\n\n"))
        );

    private static string WriteAndRead(BundleFile file)
    {
        using var archive = new MemoryStream();
        BundleArchive.Write(archive, [file]);

        archive.Position = 0;
        using var reader = new TarReader(new GZipStream(archive, CompressionMode.Decompress));
        using var content = new StreamReader(reader.GetNextEntry()!.DataStream!);
        return content.ReadToEnd();
    }
}
