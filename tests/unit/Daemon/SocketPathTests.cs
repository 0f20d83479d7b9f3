using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Machine;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class SocketPathTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-path-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Prepare_deletes_a_stale_socket_but_refuses_a_regular_file()
    {
        var path = Path.Combine(_folder, "new", "api.sock");
        SocketPath.Prepare(path);
        using (var killed = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            killed.Bind(new UnixDomainSocketEndPoint(path));
            SocketPath.Prepare(path);
            Assert.False(File.Exists(path));
        }

        File.WriteAllText(path, "somebody's");
        Assert.Contains(
            $"{path} already exists and is not a socket",
            Assert.Throws<ConfigException>(() => SocketPath.Prepare(path)).Message,
            StringComparison.Ordinal
        );
        Assert.Equal("somebody's", File.ReadAllText(path));
    }
}
