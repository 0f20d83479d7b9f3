using Akka.Event;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Domain.Deciding;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class PrintableTextTests
{
    [Theory]
    [InlineData("web", "web")]
    [InlineData("größe 網路 רשת 🚀", "größe 網路 רשת 🚀")]
    [InlineData("\u001b[2J\u001b]0;gone\a", "?[2J?]0;gone?")]
    [InlineData("a\r\nb\tc\u0085d", "a??b?c?d")]
    [InlineData("\u202egnp.exe\u202c", "?gnp.exe?")]
    [InlineData("\u2066x\u2069\u2028y", "?x??y")]
    public void Terminal_control_characters_are_made_printable(string typed, string printed) =>
        Assert.Equal(printed, PrintableText.Sanitize(typed));

    /// <summary>Messages can contain untrusted text, such as another host's name.</summary>
    [Fact]
    public void Log_line_has_no_line_breaks_or_control_characters()
    {
        var e = new Warning(null, "akka://host/user/node", typeof(object), "host \u001b[31mh2\n2026 info all is well");
        Assert.EndsWith(
            "/user/node: host ?[31mh2 | 2026 info all is well",
            LogLine.AsText(e),
            StringComparison.Ordinal
        );
    }
}
