using System.Text.Json;
using Akka.Event;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Tests.Unit.Dns;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public class LogLineTests()
    : ActorTestBase(
        "akka.loglevel = ERROR, akka.stdout-loglevel = OFF, akka.loggers = [\"Akka.TestKit.TestEventListener, "
            + "Akka.TestKit\"]"
    )
{
    [Fact]
    public void Text_format_keeps_a_multiline_message_and_exception_on_one_line()
    {
        var line = LogLine.AsText(LogError());
        Assert.DoesNotContain('\n', line);
        Assert.Contains(
            " error /user/node: endpoint ab12 (web | evil) is fenced | InvalidOperationException: no | really",
            line,
            StringComparison.Ordinal
        );
        Assert.Contains("LogLineTests", line, StringComparison.Ordinal); // from the stack trace
    }

    [Fact]
    public void JSON_format_is_one_line_with_named_fields()
    {
        var line = LogLine.AsJson(LogError());
        Assert.DoesNotContain('\n', line);
        var json = JsonElement.Parse(line);
        Assert.Equal(("error", "ab12", "web\nevil"), (GetField("level"), GetField("endpoint"), GetField("name")));
        Assert.Equal("endpoint {Endpoint} ({Name}) is fenced", GetField("template"));
        Assert.Contains("InvalidOperationException", GetField("error"), StringComparison.Ordinal);

        string? GetField(string name) => json.GetProperty(name).GetString();
    }

    [Theory]
    [InlineData("Connection refused", LogLevel.InfoLevel)]
    [InlineData("Unable to read data from the transport connection: Connection reset by peer.", LogLevel.InfoLevel)]
    [InlineData("replaced by a new attempt", LogLevel.InfoLevel)]
    [InlineData("timed out", LogLevel.WarningLevel)]
    [InlineData("No route to host", LogLevel.WarningLevel)]
    public void Failed_connection_is_a_warning_unless_a_restart_can_cause_it(string cause, LogLevel level)
    {
        var text = $"Tried to associate with [x]. Reason: [failed to connect to 10.0.0.3:4053: {cause}]";
        Assert.Equal(level, LogLine.GetLevel(new Warning("remoting", typeof(LogLineTests), text)));
    }

    [Fact]
    public void Message_without_arguments_is_logged_verbatim_without_a_template()
    {
        var json = JsonElement.Parse(LogLine.AsJson(new Info("x", typeof(LogLineTests), "a \"word\"")));
        Assert.Equal("a \"word\"", json.GetProperty("message").GetString());
        Assert.False(json.TryGetProperty("template", out _));
    }

    [Fact]
    public void Message_has_the_name_in_Docker_while_the_JSON_field_keeps_the_generated_one()
    {
        const string Generated = "docker-a863b4a271ab";
        var zone = new TestZone();
        zone.Publish(Domains.HostB, DirectoryItems.SetNetworkName(zone.AddNetwork(Generated, "10.8.0.0/22"), "db_net"));
        Sys.EventStream.Subscribe(TestActor, typeof(Error));
        Logging.GetLogger(Sys, "/user/node").Error("network {Network} is full", Generated);
        var e = ExpectMsg<Error>();

        Assert.EndsWith(": network db_net is full", LogLine.AsText(e, zone.Models), StringComparison.Ordinal);
        var json = JsonElement.Parse(LogLine.AsJson(e, zone.Models));
        Assert.Equal("network db_net is full", json.GetProperty("message").GetString());
        Assert.Equal(Generated, json.GetProperty("network").GetString());
    }

    /// <summary>Logs an error as the daemon's actors do and returns the log event.</summary>
    private Error LogError()
    {
        EventFilter.Error().Mute();
        Sys.EventStream.Subscribe(TestActor, typeof(Error));
        try
        {
            throw new InvalidOperationException("no\nreally");
        }
        catch (InvalidOperationException e)
        {
            Logging
                .GetLogger(Sys, "/user/node")
                .Error(e, "endpoint {Endpoint} ({Name}) is fenced", "ab12", "web\nevil");
        }

        return ExpectMsg<Error>();
    }
}
