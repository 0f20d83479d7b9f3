using System.Globalization;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Keeps the daemon's sockets on published ports: a <see cref="PortRelay"/> for each of <see cref="NatRules.Relays"/>,
/// and a bound socket for each of <see cref="NatRules.Reserved"/>.
/// </summary>
internal sealed class PortSockets(NetlinkConnection connection)
{
    private const int BindToIndex = 62; // SO_BINDTOIFINDEX

    private readonly Dictionary<PortForward, IDisposable> _relays = [];
    private readonly Dictionary<PublishedPort, IDisposable> _reserved = [];

    /// <param name="rules">The rules, or null to close all sockets.</param>
    public void Set(NatRules? rules)
    {
        var (relays, reserved) = (rules?.Relays ?? [], rules?.Reserved ?? []);

        // A port can change from one kind to the other.
        Close(_relays, relays);
        Close(_reserved, reserved);
        Open(_relays, relays, forward => PortRelay.Start(Bind(forward.Port, PortRelay.Prepare), forward));
        Open(_reserved, reserved, port => port.Following == 0 ? Bind(port, Reserve) : ReserveRange(port));
    }

    private static void Close<T>(Dictionary<T, IDisposable> open, ValueList<T> desired)
        where T : notnull
    {
        foreach (var surplus in open.Keys.Except(desired).ToList())
        {
            open[surplus].Dispose();
            open.Remove(surplus);
        }
    }

    private static void Open<T>(Dictionary<T, IDisposable> open, ValueList<T> desired, Func<T, IDisposable> create)
        where T : notnull
    {
        foreach (var missing in desired.Where(key => !open.ContainsKey(key)))
        {
            try
            {
                open.Add(missing, create(missing));
            }
            catch (SocketException)
            {
                // The host lacks IPv6, or another program has the port. The next call retries.
            }
        }
    }

    /// <summary>Keeps other sockets from the port, while the kernel still refuses untranslated clients.</summary>
    private static void Reserve(Socket socket)
    {
        // .NET binds TCP sockets with SO_REUSEADDR, which would let a server listen beside this one. A UDP socket would
        // swallow datagrams, unless it is confined to a link that does not exist.
        if (socket.SocketType == SocketType.Stream)
            socket.SetRawSocketOption(SOL_SOCKET, SO_REUSEADDR, BitConverter.GetBytes(0));
        else
            socket.SetRawSocketOption(SOL_SOCKET, BindToIndex, BitConverter.GetBytes(int.MaxValue));
    }

    /// <summary>Returns the numbers in the first line of a file that starts with a label.</summary>
    private static int[] ReadNumbers(string path, string label = "") =>
        [
            .. File.ReadLines(path)
                .First(line => line.StartsWith(label, StringComparison.Ordinal))
                .Split(' ', '\t')
                .Where(word => word is [>= '0' and <= '9', ..])
                .Select(word => int.Parse(word, CultureInfo.InvariantCulture)),
        ];

    /// <summary>
    /// Binds the free ports of a long range once. It leaves the host the ports that its outgoing connections need, and
    /// the daemon half of its descriptors.
    /// </summary>
    private SocketGroup ReserveRange(PublishedPort range) =>
        connection.RunInHost(() =>
        {
            var ephemeral = ReadNumbers("/proc/sys/net/ipv4/ip_local_port_range");
            var budget = ReadNumbers("/proc/self/limits", "Max open files")[0] / 2;
            var group = new SocketGroup();
            foreach (var port in range.Split().Where(p => p.HostPort < ephemeral[0] || p.HostPort > ephemeral[1]))
            {
                try
                {
                    // The kernel assigns the lowest free descriptor, so its number counts the open ones.
                    group.Add(BindHere(port, Reserve));
                    if (group[^1].Handle >= budget)
                        break;
                }
                catch (SocketException)
                {
                    // Another program has the port, which doctor reports.
                }
            }

            return group;
        });

    private Socket Bind(PublishedPort port, Action<Socket> prepare) =>
        connection.RunInHost(() => BindHere(port, prepare));

    /// <summary>Binds a socket in the calling thread's namespace. The address may appear later.</summary>
    private static Socket BindHere(PublishedPort port, Action<Socket> prepare)
    {
        var address = port.HostAddress!.Value.ToIPAddress();
        var type = port.Protocol == PortProtocol.Tcp ? SocketType.Stream : SocketType.Dgram;
        var socket = new Socket(address.AddressFamily, type, (ProtocolType)port.Protocol);
        try
        {
            socket.SetRawSocketOption(IPPROTO_IP, IP_FREEBIND, BitConverter.GetBytes(1)); // also applies to IPv6
            socket.Bind(new IPEndPoint(address, port.HostPort));
            prepare(socket);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class SocketGroup : List<Socket>, IDisposable
    {
        public void Dispose() => ForEach(socket => socket.Dispose());
    }
}
