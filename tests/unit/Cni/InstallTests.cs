using IpvlanActors.Daemon.Cli;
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
        Directory.CreateDirectory(GetPath("networks"));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Upgrade_replaces_the_plugin_while_the_old_one_is_in_use()
    {
        Assert.Equal(0, Install().Code);
        Assert.Equal("plugin 1", Read("bin/ipvland"));
        Assert.True(File.GetUnixFileMode(GetPath("bin/ipvland")).HasFlag(UnixFileMode.OtherExecute));
        using var running = File.OpenRead(GetPath("bin/ipvland"));
        Write("built", "plugin 2");
        Assert.Equal(0, Install().Code);
        Assert.Equal("plugin 2", Read("bin/ipvland"));
        using var old = new StreamReader(running);
        Assert.Equal("plugin 1", old.ReadToEnd());
        Assert.Contains("is up to date", Install().Output, StringComparison.Ordinal);
        Assert.Equal(["ipvland"], Directory.GetFiles(GetPath("bin")).Select(Path.GetFileName));
    }

    [Fact]
    public void Install_copies_network_configurations_and_ignores_other_files()
    {
        Write("networks/10-pods.conflist", Network);
        Write("networks/README", "no network");
        Assert.Equal(0, Install().Code);
        Assert.Equal(["10-pods.conflist"], Directory.GetFiles(GetPath("conf")).Select(Path.GetFileName));
        Assert.Equal(Network, Read("conf/10-pods.conflist"));
    }

    [Theory]
    [InlineData("10-pods.conflist", "{ \"name\": ", "is not valid JSON")]
    [InlineData("10-pods.conf", Network, "is missing the required field \"type\"")]
    [InlineData("10-pods.conflist", "[]", "is missing the required field \"plugins\"")]
    public void Install_changes_nothing_when_a_network_configuration_is_invalid(
        string name,
        string text,
        string expectedMessage
    )
    {
        Write("networks/05-fine.conflist", Network);
        Write($"networks/{name}", text);
        var (code, output) = Install();
        Assert.Equal(2, code);
        Assert.Contains(GetPath($"networks/{name}"), output, StringComparison.Ordinal);
        Assert.Contains(expectedMessage, output, StringComparison.Ordinal);
        Assert.False(Directory.Exists(GetPath("bin")) || Directory.Exists(GetPath("conf")));
    }

    [Fact]
    public void Install_error_names_the_unwritable_directory()
    {
        Write("bin", "a file where the folder should be");
        var (code, output) = Install();
        Assert.Equal(1, code);
        Assert.Contains(GetPath("bin"), output, StringComparison.Ordinal);
    }

    private (int Code, string Output) Install()
    {
        using var output = new StringWriter();
        var code = InstallCommand.Run(
            GetPath("built"),
            GetPath("bin"),
            GetPath("networks"),
            GetPath("conf"),
            output,
            output
        );
        return (code, output.ToString());
    }

    private string GetPath(string name) => Path.Combine(_folder.FullName, name);

    private void Write(string name, string text) => File.WriteAllText(GetPath(name), text);

    private string Read(string name) => File.ReadAllText(GetPath(name));
}
