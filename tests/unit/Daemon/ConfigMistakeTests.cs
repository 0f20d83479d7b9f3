using IpvlanActors.Daemon.Config;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests values that are valid HOCON, but probably not what their author meant.</summary>
public sealed class ConfigMistakeTests : IDisposable
{
    private const string Unset = "${?IPVLAND_TEST_UNSET}";
    private const string WriteData = "Write ipvland.data = \"/srv/x\" instead. If ipvland has run with this value";

    private readonly string _file = Path.GetTempFileName();
    private readonly Dictionary<string, string> _environment = [];

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("data", "'/srv/x'", "'/srv/x'", WriteData)]
    [InlineData("data", "“/srv/x”", "“/srv/x”", WriteData)]
    [InlineData("data", "„/srv/x“;", "„/srv/x“;", WriteData)]
    [InlineData("data", "/srv/x;", "/srv/x;", WriteData)]
    [InlineData("data", "\"/srv/x\";", "/srv/x;", WriteData)]
    [InlineData("data", "/srv/x ; the journal", "/srv/x ; the journal", WriteData)]
    [InlineData("data", "/srv/x /* journal */", "/srv/x /* journal */", WriteData)]
    [InlineData("data", "/srv/x web.port = 0", "/srv/x web.port = 0", WriteData)]
    [InlineData("data", "= /srv/x", "= /srv/x", WriteData)]
    [InlineData("data", "~/x", "~/x", "contains ~, which is not expanded")]
    [InlineData("data", "$HOME/x", "$HOME/x", "contains $HOME, which")]
    [InlineData("data", "\"${HOME}/x\"", "${HOME}/x", "contains ${HOME}, which")]
    [InlineData("host.name", "‘h1’", "‘h1’", "Write ipvland.host.name = \"h1\" instead.")]
    [InlineData("docker.api", "''", "''", "Write ipvland.docker.api = \"\" instead.")]
    [InlineData("addresses.block-cooldown", "120", "120", "cooldown = \"120s\" for seconds, or 120ms to keep it.")]
    [InlineData("addresses.cooldown", "\"1.5\"", "1.5", "= \"1.5s\" for seconds")]
    [InlineData("cluster.probe.interval", "200", "200", "200ms to keep it")]
    [InlineData("cluster.bind", "127.0.0.010", "127.0.0.010", "is read as 127.0.0.8")]
    [InlineData("web.bind", "\"[::1]:80\"", "[::1]:80", "is read as ::1")]
    public void Mistake_stops_the_start(string key, string text, string used, string fix)
    {
        var (code, errors) = Check($"{key} = {text}");

        Assert.Equal((2, "1 error: ipvland would not start."), (code, errors[1]));
        Assert.StartsWith($"{_file}:1: ipvland.{key} = {used} ", errors[0], StringComparison.Ordinal);
        Assert.Contains(fix, errors[0], StringComparison.Ordinal);
        Assert.Throws<ConfigException>(() => Read());
    }

    [Theory]
    [InlineData("IPVLAND_DATA", "\"/srv/x\"", "Write IPVLAND_DATA=/srv/x instead.")]
    [InlineData("IPVLAND_DATA", "/srv/x # journal", "Write IPVLAND_DATA=/srv/x instead.")]
    [InlineData("IPVLAND_ADDRESSES_COOLDOWN", "30", "Write IPVLAND_ADDRESSES_COOLDOWN=30s for seconds")]
    public void Mistake_in_a_variable_is_corrected_in_its_syntax(string variable, string text, string fix)
    {
        _environment[variable] = text;
        Assert.Contains(fix, Check("").Errors[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cluster.port = 5;", "Write ipvland.cluster.port = \"5\" instead.")]
    [InlineData("dns.bind = ['::1', '::2']", "Write ipvland.dns.bind = [\"::1\", \"::2\"] instead.")]
    [InlineData("dns.bind = [\"::1\"];", "unexpected ';'. Remove it, or start a comment with #.")]
    [InlineData("cluster.probe.interval = 1", "or 1ms to keep it.")]
    public void Invalid_value_is_reported_once_with_the_correction(string line, string fix)
    {
        var errors = Check(line).Errors;
        Assert.EndsWith(fix, errors[0], StringComparison.Ordinal);
        Assert.Equal("1 error: ipvland would not start.", errors[1]);
    }

    [Theory]
    [InlineData("dns.bind = [\"::1\"]", "dns.bind += \"::2\"")]
    [InlineData("dns.bind = \"::1\"", "dns.bind += [\"::2\"]")]
    public void Append_that_replaces_the_earlier_value_is_a_mistake(string first, string second) =>
        Assert.Contains("replaces the earlier value", Check(first, second).Errors[0], StringComparison.Ordinal);

    [Theory]
    [InlineData("data = \"/srv/x;\"")]
    [InlineData("data = \"'/srv/x'\"")]
    [InlineData("data = /srv/bob's files/c$/~x")]
    [InlineData("addresses.cooldown = 0")]
    [InlineData("addresses.cooldown = 2 minutes")]
    [InlineData("web.bind = \"0:0:0:0:0:0:0:1\"")]
    [InlineData("dns.bind += \"::1\"")]
    [InlineData("registry { journal = postgresql, connection-string = Host=db;Database=d;Password='$x'; }")]
    public void Deliberate_value_passes_the_check(string line) => Assert.Empty(Check(line).Errors);

    [Fact]
    public void Overridden_mistake_is_not_reported_by_the_daemon()
    {
        Check("data = '/srv/x'");
        Assert.Equal("/srv/y", Read(data: "/srv/y").Data);
    }

    [Theory]
    [InlineData("a = h1\na = " + Unset, "a=h1")]
    [InlineData("a = h1\na = " + Unset + "\na = " + Unset + Unset + "\nb = ${a}", "a=h1 b=h1")]
    [InlineData("a = h1\na = ${?b}\nb = h2", "a=h2 b=h2")]
    [InlineData("a = h1\na = ${?b}\nb = \"\"", "a= b=")]
    [InlineData("a = h1\na = ${?b}\nb = " + Unset, "a=h1")]
    [InlineData("a = h1\na = \"\"" + Unset, "a=")]
    [InlineData("a = [x, y]\na = " + Unset, "a=x,y")]
    [InlineData("a = [x, " + Unset + "]", "a=x")]
    [InlineData("a = " + Unset, "")]
    public void Unset_optional_substitution_keeps_the_earlier_value(string text, string expected) =>
        Assert.Equal(
            expected,
            string.Join(' ', HoconReader.Read(text).Select(s => $"{s.Path}={s.Text ?? string.Join(',', s.Items)}"))
        );

    [Fact]
    public void Circular_substitution_is_an_error() =>
        Assert.Contains(
            "refers to itself",
            Assert.Throws<HoconException>(() => HoconReader.Read("a = ${?b}\nb = ${a}")).Message,
            StringComparison.Ordinal
        );

    private DaemonSettings Read(string? data = null) =>
        DaemonSettings.Read(HoconFiles.Load(_file, _environment), data, null);

    private (int Code, string[] Errors) Check(params string[] lines)
    {
        File.WriteAllLines(_file, lines.Where(l => l.Length > 0).Select(l => Setting.Prefix + l));
        using var error = new StringWriter();
        var code = ConfigCheck.Run(_file, _environment, TextWriter.Null, error);
        return (code, error.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }
}
