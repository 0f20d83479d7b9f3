using Akka.Event;
using IpvlanActors.Daemon.Logging;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Verifies that TCP probes and already reported rejections are kept out of the log.</summary>
public class KnocksTests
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
    public void Log_lines_for_a_probe_or_refused_connection_are_suppressed(string why)
    {
        var knocks = new ProbeLogFilter();
        Assert.True(knocks.ShouldSuppress(Said(Failed + why)));
        Assert.True(knocks.ShouldSuppress(Said(Rejected)));
    }

    [Fact]
    public void Interleaved_log_lines_are_matched_by_peer()
    {
        var knocks = new ProbeLogFilter();
        Assert.True(knocks.ShouldSuppress(Said(Failed + "Channel is closed")));
        Assert.True(
            knocks.ShouldSuppress(Said(Failed.Replace("0.2]", "0.3]", StringComparison.Ordinal) + "Channel is closed"))
        );
        Assert.True(knocks.ShouldSuppress(Said(Rejected)));
        Assert.True(knocks.ShouldSuppress(Said(Rejected.Replace("0.2]", "0.3]", StringComparison.Ordinal))));
        Assert.False(knocks.ShouldSuppress(Said(Rejected.Replace("0.2]", "0.4]", StringComparison.Ordinal))));
    }

    [Fact]
    public void Other_log_lines_are_not_suppressed()
    {
        var knocks = new ProbeLogFilter();
        Assert.False(knocks.ShouldSuppress(Said(Failed + "not an SSL/TLS record: 68656c6c6f0a")));
        Assert.False(knocks.ShouldSuppress(Said(Rejected)));
        Assert.False(knocks.ShouldSuppress(new Warning(null, "Cluster", typeof(ProbeLogFilter), "Channel is closed")));
    }

    private static Error Said(string text) => new(null, Source, typeof(ProbeLogFilter), text);
}
