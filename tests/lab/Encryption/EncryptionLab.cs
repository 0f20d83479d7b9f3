using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Policy;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Encryption;

/// <summary>A container that receives datagrams on port 99.</summary>
internal sealed record Peer(Container Container, IPAddress[] Addresses, Socket Socket);

/// <summary>One container on each of three hosts in two racks, with a tap on both switches.</summary>
internal sealed class EncryptionLab(LabCluster racks) : IAsyncDisposable
{
    private const byte Port = 99;

    private readonly WireTap _tap = new(racks.Segments.Select(s => s.Switch));

    public List<Peer> Peers { get; } = [];

    private static ReadOnlySpan<byte> Secret => "the secret payload"u8;

    public static async Task<EncryptionLab> Create(LabCluster racks, string options)
    {
        var lab = new EncryptionLab(racks);
        await lab.AddNetwork($"--subnet=10.61.0.0/16 --subnet=fd61::/48 {options} red", racks.Hosts);
        return lab;
    }

    public async Task AddNetwork(string arguments, params LabHost[] hosts)
    {
        var name = arguments.Split(' ')[^1];
        await racks.H1.CreateNetwork($"-o parent=auto -o address_probe=off {arguments}");
        foreach (var host in hosts)
        {
            await host.WaitForNetwork(name);
            var container = await host.RunContainer(name);
            var socket = AddressEcho.Open(container.Namespace.Path, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Any, Port));
            Peers.Add(new(container, [.. (await container.GetAddresses()).Select(IPAddress.Parse)], socket));
        }
    }

    /// <summary>Waits until datagrams pass between all containers in both families.</summary>
    public async Task AssertConnected(int size = 100)
    {
        foreach (var from in Peers)
        {
            foreach (var to in Peers.Where(p => p != from))
                await AssertArrives(from, to, size);
        }
    }

    public async Task AssertArrives(Peer from, Peer to, int size = 100)
    {
        foreach (var address in to.Addresses)
        {
            Drain(to);
            await Eventually.IsTrue(
                () => Drain(to) || Send(from, address, size),
                $"{size} bytes from {from.Addresses[0]} did not reach {address}",
                seconds: 20,
                racks.Hosts
            );
        }
    }

    public static async Task AssertDropped(Peer from, Peer to)
    {
        Assert.False(await Arrives(to, () => Array.ForEach(to.Addresses, address => Send(from, address))));
    }

    /// <summary>Returns whether a plaintext datagram from the router arrives with a container's address.</summary>
    public async Task<bool> ArrivesForged(Peer from, Peer to)
    {
        using var sender = racks.Routers[0].Enter(() => new PacketSender("eth0"));
        var mac = racks.GetMac(racks.Hosts.Single(h => h.Containers.Contains(to.Container)));
        var hasArrived = await Arrives(to, () => sender.Send(from.Addresses[0], to.Addresses[0], Port, mac));
        _tap.Read();
        return hasArrived;
    }

    /// <summary>
    /// Counts the frames since the last call that show the payload, or two containers' addresses as an IP header does.
    /// </summary>
    public int CountPlaintext()
    {
        var headers = (
            from source in Peers.SelectMany(p => p.Addresses)
            from destination in Peers.SelectMany(p => p.Addresses)
            where source.AddressFamily == destination.AddressFamily && !source.Equals(destination)
            select (byte[])[.. source.GetAddressBytes(), .. destination.GetAddressBytes()]
        )
            .Append(Secret.ToArray())
            .ToList();
        return _tap.Read().Count(frame => headers.Exists(header => frame.AsSpan().IndexOf(header) >= 0));
    }

    /// <summary>Sends the secret, and ignores errors. Always returns false, for use in conditions.</summary>
    public static bool Send(Peer from, IPAddress to, int size = 100)
    {
        var payload = new byte[size];
        Secret.CopyTo(payload);
        try
        {
            from.Socket.SendTo(payload, new IPEndPoint(to, Port));
        }
        catch (SocketException)
        {
            return false;
        }

        return false;
    }

    /// <summary>Removes everything, and asserts that no table or filter remains.</summary>
    public async ValueTask DisposeAsync()
    {
        _tap.Dispose();
        Peers.ForEach(p => p.Socket.Dispose());
        await racks.Clear();
        await Eventually.Holds(
            async () =>
            {
                const string Script =
                    "nft list tables; tc filter show dev eth0 ingress; tc filter show dev eth0 egress";
                Assert.Equal("", (await racks.H1.Namespace.Run("sh", "-c", Script)).Out.Trim());
            },
            seconds: 10,
            racks.H1
        );
    }

    private static async Task<bool> Arrives(Peer to, Action send)
    {
        await Task.Delay(100); // for datagrams of an earlier check
        Drain(to);
        for (var attempt = 0; attempt < 5 && to.Socket.Available == 0; attempt++)
        {
            send();
            await Task.Delay(100);
        }

        return Drain(to);
    }

    private static bool Drain(Peer peer)
    {
        var hasReceived = false;
        for (var buffer = new byte[ushort.MaxValue]; peer.Socket.Available > 0; hasReceived = true)
            peer.Socket.Receive(buffer);
        return hasReceived;
    }
}
