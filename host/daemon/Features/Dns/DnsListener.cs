using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Tells a listener what to do with a query.</summary>
/// <param name="Length">The length of the response to send, or 0 for none.</param>
/// <param name="Server">The server to relay the query to instead, or null.</param>
/// <param name="KeepsSource">Whether the client chose that server, so that its source address is valid for it.</param>
/// <param name="IsOnHost">Whether to relay from the host's namespace instead of the container's.</param>
internal readonly record struct QueryRoute(
    int Length,
    Ip? Server = null,
    bool KeepsSource = false,
    bool IsOnHost = false
);

/// <summary>Serves DNS over UDP and TCP at one address, either inside a container or on the host.</summary>
internal sealed class DnsListener : IDisposable
{
    private const int MaxContainerConnections = 64;
    private const int MaxHostConnections = 128;
    private const int HostRateBuckets = 4096;

    private static readonly TimeSpan AcceptRetryInterval = TimeSpan.FromSeconds(1);

    private readonly DnsServer _server;
    private readonly ContainerResolver? _container;
    private readonly DnsScope _hostScope;
    private readonly Socket _udp;
    private readonly Socket _tcp;
    private readonly QueryRateLimiter _limiter;
    private readonly UdpRelay? _relay;
    private readonly IDisposable _registration;
    private readonly CancellationTokenSource _stop = new();
    private int _connections;

    /// <summary>The number of UDP queries that wait for resolv.conf. Only the UDP thread uses it.</summary>
    private int _deferred;

    /// <summary>Binds the sockets and starts serving. Takes ownership of them, also if it fails.</summary>
    /// <param name="local">The address and port. With port 0, each socket gets a free one.</param>
    /// <param name="container">The container to serve, or null on the host, where nothing is relayed.</param>
    /// <exception cref="SocketException">The address is in use.</exception>
    public DnsListener(
        DnsServer server,
        (Socket Udp, Socket Tcp) sockets,
        SocketEnd local,
        ContainerResolver? container
    )
    {
        (_server, (_udp, _tcp), _container, _hostScope) = (server, sockets, container, DnsScope.ForHost(local.Address));
        _limiter = new(server.RateLimit, container is null ? HostRateBuckets : 1, TimeProvider.System);
        try
        {
            _tcp.Bind(local.ToEndPoint());
            _tcp.Listen();
            _udp.Bind(local.ToEndPoint());
            _udp.Blocking = false;
            TcpEnd = SocketEnd.From((IPEndPoint)_tcp.LocalEndPoint!);
            UdpEnd = SocketEnd.From((IPEndPoint)_udp.LocalEndPoint!);
            _relay = container is null ? null : new(server.Datagrams, container.Sockets, _udp, UdpEnd);
            _registration = server.Datagrams.Add(_udp, (client, query, response) =>
                Admits(client) ? ServeDatagram(client, query, response, container?.Settings) : 0
            );
        }
        catch
        {
            _udp.Dispose();
            _tcp.Dispose();
            throw;
        }

        _ = Accept(_stop.Token);
    }

    public SocketEnd UdpEnd { get; }

    public SocketEnd TcpEnd { get; }

    /// <summary>Counts a query against the client's rate limit, and returns whether to serve it.</summary>
    public bool Admits(SocketEnd client)
    {
        var isAdmitted = _limiter.TryAcquire(client.Address);
        if (!isAdmitted)
            Instruments.RecordDnsQuery("limited");
        return isAdmitted;
    }

    /// <summary>Writes the response to a query, or chooses the server to relay it to.</summary>
    /// <param name="settings">The container's resolv.conf, or null if it has not been read.</param>
    /// <returns>Null if the query must wait for <see cref="ContainerResolver.ReadSettings"/>, possibly again.</returns>
    public QueryRoute? Route(
        SocketEnd client,
        ReadOnlySpan<byte> query,
        Span<byte> response,
        bool isTcp,
        ResolvConf? settings
    )
    {
        var route = Decide(client, query, response, isTcp, settings);
        if (route is { } decided)
            Instruments.RecordDnsQuery(decided.Server is null ? "answered" : "relayed");
        return route;
    }

    /// <inheritdoc cref="UdpRelay.Expire"/>
    public void ExpireRelays() => _relay?.Expire();

    /// <summary>Closes all sockets and TCP connections, each of which would keep the namespace alive.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _registration.Dispose();
        _relay?.Dispose();
        _udp.Dispose();
        _tcp.Dispose();
        _stop.Dispose();
    }

    private QueryRoute? Decide(
        SocketEnd client,
        ReadOnlySpan<byte> query,
        Span<byte> response,
        bool isTcp,
        ResolvConf? settings
    )
    {
        // These are read first, because an inspection that ends after the lookup would leave its result outdated.
        var awaitsInspection = _container is { Gate.AwaitsInspection: true };
        var isUnidentified = _container is { Gate.IsUnidentified: true };
        var scope = _container?.Scope ?? _hostScope;
        var (length, outcome) = scope is { IsContainer: true, Networks.IsEmpty: true } // It has no network with dns=on.
            ? (DnsResponseWriter.WriteError(query, response, ResponseCode.Refused), DnsOutcome.Foreign)
            : _server.Respond(query, response, scope, isTcp, settings?.SearchDomains);

        // Before the inspection, an answer could name another project's container.
        if (outcome != DnsOutcome.Foreign && awaitsInspection)
            return null;
        if (outcome != DnsOutcome.Foreign && isUnidentified)
            return new(DnsResponseWriter.WriteError(query, response, ResponseCode.ServerFailure));
        if (_container is null || outcome == DnsOutcome.Answered)
            return new(length);
        if (outcome == DnsOutcome.NeedsSearchDomains)
            return null;
        var protocol = isTcp ? PortProtocol.Tcp : PortProtocol.Udp;
        var server = _container.FindServer(protocol, isTcp ? TcpEnd : UdpEnd, client);
        var isRestricted = _container.Gate.IsRestricted;
        var host = isRestricted ? null : FindHostResolver(server);
        if (settings is null && (isRestricted || host is not null || server == ContainerResolver.Address))
            return null;
        if (host is not null && host.Serves(settings!) && !_container.Gate.HasOwnServers)
            return new(length, host.Address, IsOnHost: true);
        var route =
            server == ContainerResolver.Address
                ? new QueryRoute(length, settings!.Upstream)
                : new(length, server, KeepsSource: !client.Address.IsLoopback);
        return isRestricted ? ApplyPolicy(route, query, response, protocol, settings!) : route;
    }

    /// <summary>Returns the host's resolver if Podman may have replaced it with this server, or null.</summary>
    private HostResolver? FindHostResolver(Ip? server) =>
        _container!.MayUseHostResolver
        && _server.HostResolver is { } host
        && server is { } address
        && host.Substitutes.Contains(address)
            ? host
            : null;

    private QueryRoute ApplyPolicy(
        QueryRoute route,
        ReadOnlySpan<byte> query,
        Span<byte> response,
        PortProtocol protocol,
        ResolvConf settings
    )
    {
        var gate = _container!.Gate;
        if (route.Server is not { } server || gate.GetPolicy() is not { } policy)
            return route;
        var isForDocker = _container.IsDocker && server == ResolverBlock.DockerAddress;
        var decision = isForDocker
            ? policy.DecideForDocker(protocol, settings)
            : policy.DecideDirect(server, protocol, settings);
        if (decision.Server == server && decision.WithoutRule.IsEmpty)
            return route;

        // Docker would not forward a query for a local container, so it needs no rule.
        if (isForDocker)
        {
            var (scope, domains) = gate.GetDockerNames();
            var isTcp = protocol == PortProtocol.Tcp;
            var (length, outcome) = _server.Respond(
                query,
                response,
                scope,
                isTcp,
                [.. settings.SearchDomains, .. domains]
            );
            if (outcome == DnsOutcome.Answered && DnsResponseWriter.IsSuccess(response[..length]))
                return decision.Server == server ? route : new(length);
        }

        gate.Record(decision.WithoutRule, protocol);
        if (decision.Server is { } allowed)
            return new(0, allowed);

        // musl waits for its timeout after any other code, but NXDOMAIN also keeps clients from their next server.
        var code = decision.HasAlternative ? ResponseCode.Refused : ResponseCode.NameError;
        return new(DnsResponseWriter.WriteError(query, response, code));
    }

    private int ServeDatagram(SocketEnd client, ReadOnlySpan<byte> query, Span<byte> response, ResolvConf? settings)
    {
        switch (Route(client, query, response, isTcp: false, settings))
        {
            case { Server: not null } route:
                _relay!.Send(client, route, query);
                return 0;
            case { } route:
                return route.Length;
            default:
                if (_deferred < UdpRelay.MaxPending)
                    _ = ServeWithResolvConf(client, query.ToArray());
                return 0;
        }
    }

    private async Task ServeWithResolvConf(SocketEnd client, byte[] query)
    {
        _deferred++;
        var settings = await _container!.ReadSettings();
        _server.Datagrams.Post(() =>
        {
            _deferred--;
            var response = new byte[DnsResponseWriter.MaxUdpSize];
            if (ServeDatagram(client, query, response, settings) is > 0 and var length)
                _relay!.Respond(client, response.AsSpan(0, length));
        });
    }

    private async Task Accept(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var connection = await _tcp.AcceptAsync(stop);
                _ = Task.Run(() => Serve(connection, stop), CancellationToken.None);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                // Either the listener was closed, or the process has no free file descriptors.
                await Task.Delay(AcceptRetryInterval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task Serve(Socket socket, CancellationToken stop)
    {
        try
        {
            if (
                Interlocked.Increment(ref _connections)
                > (_container is null ? MaxHostConnections : MaxContainerConnections)
            )
            {
                return;
            }
            using var connection = new DnsConnection(this, _container, socket, stop);
            await connection.Run();
        }
        catch (Exception e)
            when (e is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The client or its server disconnected or timed out, or the listener was closed.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
            socket.Dispose();
        }
    }
}

/// <summary>
/// Limits each client's query rate, and allows a burst of one second's queries. Clients are hashed into a fixed number
/// of token buckets, so forged source addresses cannot exhaust memory. An IPv6 client is identified by its /64.
/// Concurrent calls may admit a few extra queries.
/// </summary>
/// <param name="queriesPerSecond">The limit, or 0 for none.</param>
internal sealed class QueryRateLimiter(int queriesPerSecond, int bucketCount, TimeProvider clock)
{
    private readonly long _cost = queriesPerSecond == 0 ? 0 : clock.TimestampFrequency / queriesPerSecond;

    /// <summary>The timestamp at which each bucket will be full again.</summary>
    private readonly long[] _fullAt = new long[bucketCount];

    public bool TryAcquire(Ip client)
    {
        if (_cost == 0)
            return true;
        ref var fullAt = ref _fullAt[(uint)HashCode.Combine(client.IsV4 ? client.Low : client.High) % _fullAt.Length];
        var now = clock.GetTimestamp();
        var next = Math.Max(fullAt, now) + _cost;
        if (next - now > clock.TimestampFrequency)
            return false;
        fullAt = next;
        return true;
    }
}
