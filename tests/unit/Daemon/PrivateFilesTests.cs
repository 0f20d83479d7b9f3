using System.Diagnostics;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Machine;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class PrivateFilesTests : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnerOnlyDirectory = OwnerOnly | UnixFileMode.UserExecute;
    private const UnixFileMode Readable = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-private-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Versions up to 0.9 created the directory with mode 0755 and its files with 0644.</summary>
    [Fact]
    public void World_readable_data_directory_is_made_private_at_startup()
    {
        var data = CreateDataDirectory();
        PrivateFiles.Protect(configuration: null, Path.Combine(data, "journal.db"));
        Assert.Equal(OwnerOnlyDirectory, File.GetUnixFileMode(data));
        Assert.All(Directory.GetFiles(data), f => Assert.Equal(OwnerOnly, File.GetUnixFileMode(f)));
    }

    /// <summary>The data directory may be shared, such as /tmp or a home directory that a web server reads.</summary>
    [Fact]
    public void Shared_directory_keeps_its_permissions()
    {
        var data = CreateDataDirectory();
        var foreignFile = Path.Combine(data, "index.html");
        File.WriteAllText(foreignFile, "");
        File.SetUnixFileMode(foreignFile, Readable);
        var before = File.GetUnixFileMode(data);
        PrivateFiles.Protect(configuration: null, Path.Combine(data, "journal.db"));
        Assert.Equal((before, Readable), (File.GetUnixFileMode(data), File.GetUnixFileMode(foreignFile)));
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(Path.Combine(data, "journal.db")));
    }

    [Fact]
    public async Task Configured_group_gets_access_to_the_socket()
    {
        var socket = Path.Combine(_folder, "api.sock");
        await File.WriteAllTextAsync(socket, "");
        using var id = Process.Start(new ProcessStartInfo("id", "-gn") { RedirectStandardOutput = true })!;
        var group = (await id.StandardOutput.ReadToEndAsync()).Trim();

        Read(group).GrantAccess(socket);
        Assert.Equal(OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.GroupWrite, File.GetUnixFileMode(socket));
        Read("").GrantAccess(socket);
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(socket));

        var message = Assert.Throws<ConfigException>(() => Read("no-such-group")).Message;
        Assert.Contains("groupadd --system no-such-group", message, StringComparison.Ordinal);

        static SocketGroup Read(string group) => SocketGroup.Parse(ApiKeys.AccessGroup.Default with { Text = group });
    }

    [Fact]
    public void Database_password_can_be_read_from_a_file()
    {
        var file = Path.Combine(_folder, "password");
        File.WriteAllText(file, "se;cret\n");
        const string Server = "Host=db1;Database=ipvland;Username=ipvland";
        Assert.Contains("'se;cret'", DatabasePassword.AddTo(Server, file).Replace('"', '\''), StringComparison.Ordinal);
        Assert.Contains(
            "also contains a password",
            Assert.Throws<ConfigException>(() => DatabasePassword.AddTo(Server + ";Password=other", file)).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "/nowhere",
            Assert.Throws<ConfigException>(() => DatabasePassword.AddTo(Server, "/nowhere")).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Configuration_with_a_password_is_made_private_at_startup()
    {
        var file = Path.Combine(_folder, "ipvland.conf");
        File.WriteAllText(file, "# Password=... may stand here\nipvland.host.name = h1\n");
        File.SetUnixFileMode(file, Readable);
        Assert.Empty(PrivateFiles.Protect(file, "/nowhere/journal.db"));
        Assert.Equal(Readable, File.GetUnixFileMode(file));

        File.AppendAllText(file, "ipvland.registry.connection-string = \"Host=db1;Password = secret\"\n");
        Assert.Contains(
            file,
            Assert.Single(PrivateFiles.Protect(file, "/nowhere/journal.db")),
            StringComparison.Ordinal
        );
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(file));
        Assert.Empty(PrivateFiles.Protect(file, "/nowhere/journal.db"));
    }

    private string CreateDataDirectory()
    {
        var data = Directory.CreateDirectory(Path.Combine(_folder, "data")).FullName;
        File.SetUnixFileMode(
            data,
            Readable | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute
        );
        foreach (var name in new[] { "journal.db", "journal.db-wal", "journal.db.lock" })
        {
            var file = Path.Combine(data, name);
            File.WriteAllText(file, "");
            File.SetUnixFileMode(file, Readable);
        }

        return data;
    }
}
