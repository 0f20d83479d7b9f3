using IpvlanActors.Daemon.Cni;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Verifies that <c>ipvland install-cni</c> never exposes incomplete files to a runtime.</summary>
public sealed class InstallTests : IDisposable
{
    private const string Network = """{ "name": "pods", "plugins": [ { "type": "ipvland" } ] }""";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ipvland-");

    public InstallTests()
    {
        Write("built", "plugin 1");
        Directory.CreateDirectory(In("networks"));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Upgrade_replaces_the_plugin_while_the_old_one_is_in_use()
    {
        Assert.Equal(0, Install().Code);
        Assert.Equal("plugin 1", Read("bin/ipvland"));
        Assert.True(File.GetUnixFileMode(In("bin/ipvland")).HasFlag(UnixFileMode.OtherExecute));
        using var running = File.OpenRead(In("bin/ipvland"));
        Write("built", "plugin 2");
        Assert.Equal(0, Install().Code);
        Assert.Equal("plugin 2", Read("bin/ipvland"));
        using var old = new StreamReader(running);
        Assert.Equal("plugin 1", old.ReadToEnd());
        Assert.Contains("is up to date", Install().Output, StringComparison.Ordinal);
        Assert.Equal(["ipvland"], Directory.GetFiles(In("bin")).Select(Path.GetFileName));
    }

    [Fact]
    public void Install_copies_network_configurations_and_ignores_other_files()
    {
        Write("networks/10-pods.conflist", Network);
        Write("networks/README", "no network");
        Assert.Equal(0, Install().Code);
        Assert.Equal(["10-pods.conflist"], Directory.GetFiles(In("conf")).Select(Path.GetFileName));
        Assert.Equal(Network, Read("conf/10-pods.conflist"));
    }

    [Theory]
    [InlineData("10-pods.conflist", "{ \"name\": ", "is not valid JSON")]
    [InlineData("10-pods.conf", Network, "is missing the required field \"type\"")]
    [InlineData("10-pods.conflist", "[]", "is missing the required field \"plugins\"")]
    public void Install_changes_nothing_when_a_network_configuration_is_invalid(string name, string text, string why)
    {
        Write("networks/05-fine.conflist", Network);
        Write($"networks/{name}", text);
        var (code, said) = Install();
        Assert.Equal(2, code);
        Assert.Contains(In($"networks/{name}"), said, StringComparison.Ordinal);
        Assert.Contains(why, said, StringComparison.Ordinal);
        Assert.False(Directory.Exists(In("bin")) || Directory.Exists(In("conf")));
    }

    [Fact]
    public void Install_error_names_the_unwritable_directory()
    {
        Write("bin", "a file where the folder should be");
        var (code, said) = Install();
        Assert.Equal(1, code);
        Assert.Contains(In("bin"), said, StringComparison.Ordinal);
    }

    private (int Code, string Output) Install()
    {
        using var said = new StringWriter();
        var code = InstallCommand.Run(In("built"), In("bin"), In("networks"), In("conf"), said, said);
        return (code, said.ToString());
    }

    private string In(string name) => Path.Combine(_folder.FullName, name);

    private void Write(string name, string text) => File.WriteAllText(In(name), text);

    private string Read(string name) => File.ReadAllText(In(name));
}
