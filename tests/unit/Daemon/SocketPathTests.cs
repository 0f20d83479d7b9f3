using System.Net.Sockets;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Machine;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public sealed class SocketPathTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-socket-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(SocketType.Stream)]
    [InlineData(SocketType.Dgram)]
    public void Socket_of_another_program_is_kept_until_that_has_ended(SocketType type)
    {
        var (bound, path) = (Path.Combine(_folder, "bound"), Path.Combine(_folder, "other.sock"));
        using (var other = new Socket(AddressFamily.Unix, type, ProtocolType.Unspecified))
        {
            other.Bind(new UnixDomainSocketEndPoint(bound));
            if (type == SocketType.Stream)
                other.Listen();
            File.Move(bound, path); // .NET would delete it on closing, unlike a killed program.

            var error = Assert.Throws<ConfigException>(() => SocketPath.Prepare(path));
            Assert.StartsWith("another program is using", error.Message, StringComparison.Ordinal);
        }

        Assert.True(File.Exists(path));
        SocketPath.Prepare(path);
        Assert.False(File.Exists(path));
    }
}
