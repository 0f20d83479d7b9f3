using System.Net.Sockets;
using IpvlanActors.Daemon.Machine;
using Tmds.Linux;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>
/// Verifies that only one ipvland can run in a network namespace, and that an unprivileged user cannot block it by
/// taking the lock. Each test treats the current user as either root or unprivileged.
/// </summary>
public class NamespaceLockTests
{
    private readonly uint _uid = LibC.getuid();
    private readonly string _name = $"ipvland.test-{Guid.NewGuid():N}";

    [Fact]
    public void Second_node_is_always_refused_until_the_first_releases_the_lock()
    {
        using (NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid))
        {
            for (var tries = 0; tries < 1000; tries++)
            {
                Assert.Contains(
                    "another ipvland is running",
                    Assert
                        .Throws<InvalidOperationException>(() =>
                            NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid)
                        )
                        .Message,
                    StringComparison.Ordinal
                );
            }
        }

        NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid).Dispose();
    }

    /// <summary>Simulates a restart after kill -9, before the kernel has cleaned up the first process.</summary>
    [Fact]
    public async Task Second_node_waits_for_an_exiting_node()
    {
        using var first = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        first.Bind(new UnixDomainSocketEndPoint("\0" + _name));
        first.Listen();
        var second = Task.Run(() => NamespaceLock.Acquire(TimeSpan.FromSeconds(60), _name, root: _uid));

        // Each failed attempt to take the lock connects to the lock socket once to identify its owner.
        for (var attempt = 0; attempt < 2; attempt++)
            (await first.AcceptAsync().WaitAsync(TimeSpan.FromSeconds(30))).Dispose();
        Assert.False(second.IsCompleted);
        first.Close();
        using var acquired = await second;
        Assert.True(Assert.IsType<Socket>(acquired).IsBound);
    }

    [Fact]
    public void Daemon_can_start_when_an_unprivileged_user_has_bound_its_lock_socket_name()
    {
        using var other = NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid + 1);
        NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid + 1).Dispose();
    }

    /// <summary>The owner of a socket that is not listening cannot be determined.</summary>
    [Fact]
    public void Daemon_can_start_when_a_non_listening_socket_has_bound_its_lock_socket_name()
    {
        using var other = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        other.Bind(new UnixDomainSocketEndPoint("\0" + _name));
        NamespaceLock.Acquire(TimeSpan.Zero, _name, root: _uid).Dispose();
    }
}
