using Akka.Event;
using IpvlanActors.Daemon.Logging;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Verifies that TCP probes and already reported rejections are kept out of the log.</summary>
public class ProbeLogFilterTests
{
    private const string Source = "TcpServerHandler (akka://ipvland)";
    private const string Failed =
        "TLS handshake failed on channel [[::ffff:10.0.0.1]:4053->[::ffff:10.0.0.2]:41000](Id=1f5f8e0e)\n"
        + "TLS handshake failed (Server side):\n  Error: ";
    private const string Rejected =
        "Rejected incoming connection from [[::ffff:10.0.0.2]:41000] due to TLS handshake failure. "
        + "This is likely invalid or malicious traffic.";

    [Theory]
    [InlineData("Channel is closed")]
    [InlineData("The remote certificate was rejected by the provided RemoteCertificateValidationCallback.")]
    public void Log_lines_for_a_probe_or_refused_connection_are_suppressed(string reason)
    {
        var filter = new ProbeLogFilter();
        Assert.True(filter.ShouldSuppress(CreateError(Failed + reason)));
        Assert.True(filter.ShouldSuppress(CreateError(Rejected)));
    }

    [Fact]
    public void Suppressing_a_TLS_handshake_error_also_suppresses_the_follow_up_error_for_that_peer_only()
    {
        var filter = new ProbeLogFilter();
        Assert.True(filter.ShouldSuppress(CreateError(Failed + "Channel is closed")));
        Assert.True(
            filter.ShouldSuppress(
                CreateError(Failed.Replace("0.2]", "0.3]", StringComparison.Ordinal) + "Channel is closed")
            )
        );
        Assert.True(filter.ShouldSuppress(CreateError(Rejected)));
        Assert.True(filter.ShouldSuppress(CreateError(Rejected.Replace("0.2]", "0.3]", StringComparison.Ordinal))));
        Assert.False(filter.ShouldSuppress(CreateError(Rejected.Replace("0.2]", "0.4]", StringComparison.Ordinal))));
    }

    [Fact]
    public void Other_log_lines_are_not_suppressed()
    {
        var filter = new ProbeLogFilter();
        Assert.False(filter.ShouldSuppress(CreateError(Failed + "not an SSL/TLS record: 68656c6c6f0a")));
        Assert.False(filter.ShouldSuppress(CreateError(Rejected)));
        Assert.False(filter.ShouldSuppress(new Warning(null, "Cluster", typeof(ProbeLogFilter), "Channel is closed")));
    }

    private static Error CreateError(string text) => new(null, Source, typeof(ProbeLogFilter), text);
}
