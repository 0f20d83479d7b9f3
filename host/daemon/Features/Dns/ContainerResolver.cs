using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Serves DNS in one network namespace. It captures the container's queries, or listens on port 53 of
/// <see cref="Address"/> while that is impossible. One thread must make all changes.
/// </summary>
/// <param name="sockets">The namespace, which this object then owns.</param>
/// <param name="isDocker">Whether clients use Docker's embedded server, whose own queries must pass.</param>
internal sealed class ContainerResolver(DnsServer server, ContainerSockets sockets, ulong inode, bool isDocker)
    : IDisposable
{
    /// <summary>Avoids Docker's 127.0.0.11, and systemd-resolved's 127.0.0.53 and 127.0.0.54.</summary>
    public static readonly Ip Address = Ip.Parse("127.0.0.153");

    private static readonly Ip V6Address = Ip.Parse("::1");

    /// <summary>The delay grows, because each attempt makes the kernel search for its missing modules.</summary>
    private static readonly TimeSpan MinCaptureRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxCaptureRetryDelay = TimeSpan.FromMinutes(5);

    private readonly Lock _captureLock = new();
    private readonly ResolvConfReader _resolvConf = new(inode) { DetectsServer = !isDocker };
    private readonly List<DnsListener> _capturing = [];
    private DnsCapture? _capture;
    private DnsListener? _fallback;
    private LastResortRoute? _route;
    private (long Time, TimeSpan Delay) _captureAttempt;

    public ContainerSockets Sockets => sockets;

    public bool IsDocker => isDocker;

    public DnsGate Gate { get; } = new(server, sockets, isDocker);

    /// <summary>The container's resolv.conf, or null if a query must wait for <see cref="ReadSettings"/>.</summary>
    public ResolvConf? Settings => Gate.IsCurrent ? _resolvConf.Current : null;

    /// <summary>The names that the container can resolve. Changes when it joins or leaves a network.</summary>
    public DnsScope Scope { get; set; } = DnsScope.ForContainer([]);

    /// <summary>Whether the container may have no route to its DNS servers.</summary>
    public bool MayLackRoute { get; set; }

    /// <summary>Whether it is a container of Podman that may resolve external names.</summary>
    public bool MayUseHostResolver { get; set; }

    /// <summary>The reason why queries are not captured, or null.</summary>
    public string? CaptureError { get; private set; }

    /// <summary>The reason why the fallback listener is not open either, or null.</summary>
    public string? ListenError { get; private set; }

    /// <summary>Reads the container's resolv.conf, and the other facts that decide its queries. Thread-safe.</summary>
    public async Task<ResolvConf> ReadSettings()
    {
        await Gate.Refresh();
        return Gate.Settings = await _resolvConf.Read();
    }

    /// <summary>Opens whatever is missing, and records the errors.</summary>
    public void Open()
    {
        if (_capture is null && Stopwatch.GetElapsedTime(_captureAttempt.Time) >= _captureAttempt.Delay)
        {
            CaptureError = Attempt(StartCapture);
            var delay = Math.Clamp(
                _captureAttempt.Delay.Ticks * 2,
                MinCaptureRetryDelay.Ticks,
                MaxCaptureRetryDelay.Ticks
            );
            _captureAttempt = (Stopwatch.GetTimestamp(), TimeSpan.FromTicks(delay));
        }

        if (_capture is null)
        {
            StopCapture();
            if (!Scope.Networks.IsEmpty)
                ListenError = Attempt(() => _fallback ??= Listen(Address, DnsCapture.Port));
            return;
        }

        _fallback?.Dispose();
        (_fallback, ListenError) = (null, null);
        CaptureError = MayLackRoute && !isDocker ? Attempt(() => _route ??= LastResortRoute.Add(sockets)) : null;
    }

    /// <summary>Keeps the capture active and abandons old relayed queries. Call it every second.</summary>
    public void Renew()
    {
        if (_capture is { } capture && Attempt(capture.Renew) is { } error)
        {
            CaptureError = error;
            StopCapture();
        }

        _fallback?.ExpireRelays();
        foreach (var listener in _capturing)
            listener.ExpireRelays();
    }

    /// <summary>Returns the server to which a client sent its query, or null if it is unknown. Thread-safe.</summary>
    public Ip? FindServer(PortProtocol protocol, SocketEnd listener, SocketEnd client)
    {
        if (listener.Port == DnsCapture.Port)
            return Address;
        lock (_captureLock)
            return _capture?.FindServer(protocol, listener, client);
    }

    public void Dispose()
    {
        StopCapture();
        _fallback?.Dispose();
        sockets.Dispose();
    }

    private static string? Attempt(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return e.Message;
        }
    }

    private DnsListener Listen(Ip address, ushort port)
    {
        if (address.IsV4)
            sockets.SetLoopbackUp();
        return new(server, sockets.CreateListeners(address.Family), new(address, port), this);
    }

    private void StartCapture()
    {
        var rules = new List<CaptureRule>();
        Capture(Listen(Address, 0), Address, isDocker ? ResolverBlock.DockerAddress : null);
        if (!isDocker)
            _ = Attempt(() => Capture(Listen(V6Address, 0), [null])); // IPv6 may be disabled.

        // The first query can arrive before Install returns.
        lock (_captureLock)
            _capture = DnsCapture.Install(sockets, rules);

        void Capture(DnsListener listener, params Ip?[] servers)
        {
            _capturing.Add(listener);
            rules.AddRange(servers.Select(s => new CaptureRule(PortProtocol.Udp, s, listener.UdpEnd)));
            rules.AddRange(servers.Select(s => new CaptureRule(PortProtocol.Tcp, s, listener.TcpEnd)));
        }
    }

    private void StopCapture()
    {
        _route?.Dispose();
        _capture?.Dispose();
        (_route, _capture) = (null, null);
        foreach (var listener in _capturing)
            listener.Dispose();
        _capturing.Clear();
    }
}
