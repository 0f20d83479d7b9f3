using System.Collections.Immutable;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Remote;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Connections;

/// <summary>
/// A connection for a service outside the cluster. Uses one host's receptionist (Akka's gateway actor for external
/// clients) and fails over to another host. Requests wait for the first connection within their timeout. Later ones are
/// dropped while disconnected, because a buffered command could run long after its caller timed out.
/// </summary>
internal sealed class ReceptionistConnection : IConnection
{
    /// <summary>The wait for a reply after which the connection, and then each contact, is checked.</summary>
    private static readonly TimeSpan CheckDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan FirstPingInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Long enough for Akka to fail over between the hosts that it has learned of.</summary>
    private static readonly TimeSpan FailoverTimeout = TimeSpan.FromSeconds(10);

    private readonly ActorSystem _system;
    private readonly ImmutableHashSet<ActorPath> _contacts;
    private readonly bool _ownsSystem;
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<bool> _lateReplies = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource _firstReply = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _monitor;
    private volatile IActorRef _client;
    private volatile OutageDiagnosis? _outage;

    private ReceptionistConnection(ActorSystem system, ImmutableHashSet<ActorPath> contacts, bool ownsSystem)
    {
        (_system, _contacts, _ownsSystem) = (system, contacts, ownsSystem);
        _client = StartClient(contacts);
        _monitor = Task.Run(() => Monitor(_stop.Token));
    }

    public ActorSystem System => _system;

    public string? Problem => _outage?.Summary;

    /// <param name="contacts">One or more host addresses, such as <c>10.0.0.1:4053</c>.</param>
    /// <exception cref="ArgumentException">The list is empty or a contact is malformed.</exception>
    private static ImmutableHashSet<ActorPath> ParseContacts(IEnumerable<string> contacts, bool tls)
    {
        var scheme = tls ? "akka.ssl.tcp" : "akka.tcp";
        var paths = contacts
            .Select(c =>
                ActorPath.TryParse($"{scheme}://{ClientProtocol.System}@{c}/system/receptionist", out var path)
                && path.Address.Port > 0
                    ? path
                    : throw new ArgumentException(
                        $"invalid contact '{c}'. Use ADDRESS:PORT, such as 10.0.0.1:4053 or [fd00::1]:4053.",
                        nameof(contacts)
                    )
            )
            .ToImmutableHashSet();
        if (paths.IsEmpty)
        {
            throw new ArgumentException(
                $"no contacts specified. Set {nameof(IpvlanClientOptions.Profile)} to a file from 'ipvlanctl access "
                    + "issue NAME', or specify at least one cluster host as ADDRESS:PORT (such as 10.0.0.1:4053).",
                nameof(contacts)
            );
        }

        return paths;
    }

    /// <summary>Opens a connection with an actor system of its own.</summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    /// <exception cref="CredentialsException">The profile is unusable.</exception>
    public static ReceptionistConnection Open(IpvlanClientOptions options)
    {
        Func<MeshCredentials>? getCredentials = options.Credentials is { } credentials ? () => credentials : null;
        if (options.Profile is { Length: > 0 } path)
        {
            if (getCredentials is not null)
            {
                throw new ArgumentException(
                    $"both {nameof(options.Profile)} and {nameof(options.Credentials)} are set. Remove one of them.",
                    nameof(options)
                );
            }

            var profile = ClientProfile.Load(path);
            options = options.Contacts.Count > 0 ? options : options with { Contacts = profile.Contacts };
            getCredentials = profile.FollowRenewals(path);
        }

        var contacts = ParseContacts(options.Contacts, tls: getCredentials is not null);
        return new(ClientSystem.Start(options, getCredentials), contacts, ownsSystem: true);
    }

    /// <summary>Opens a connection that uses the remoting of the service's actor system.</summary>
    /// <exception cref="InvalidOperationException">The actor system has no remoting.</exception>
    /// <exception cref="ArgumentException">A contact is missing or malformed.</exception>
    public static ReceptionistConnection Open(ActorSystem system, IEnumerable<string> contacts)
    {
        var tls = system.Settings.Config.GetBoolean("akka.remote.dot-netty.tcp.enable-ssl");
        var paths = ParseContacts(contacts, tls);
        return ((ExtendedActorSystem)system).Provider is IRemoteActorRefProvider
            ? new(system, paths, ownsSystem: false)
            : throw new InvalidOperationException(
                $"actor system {system.Name} has no remoting. Set akka.actor.provider = remote, or connect with "
                    + $"{nameof(IpvlanClientOptions)}, which needs no changes to the actor system."
            );
    }

    public async Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        if (!_firstReply.Task.IsCompleted)
        {
            var started = TimeProvider.System.GetTimestamp();
            await WaitAtMost(_firstReply.Task, timeout, cancel).ConfigureAwait(false);
            cancel.ThrowIfCancellationRequested();
            timeout -= TimeProvider.System.GetElapsedTime(started);
            if (!_firstReply.Task.IsCompleted || timeout <= TimeSpan.Zero)
                throw new AskTimeoutException("no cluster host has replied yet.");
        }

        var reply = Send(request, timeout, cancel);
        var expected = CheckDelay + TimeSpan.FromMilliseconds(request.Follow?.WaitMs ?? 0);
        await WaitAtMost(reply, expected, CancellationToken.None).ConfigureAwait(false);
        if (!reply.IsCompletedSuccessfully)
            _lateReplies.Writer.TryWrite(true);
        return await reply.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (!_monitor.IsCompleted)
            await _stop.CancelAsync().ConfigureAwait(false);
        await _monitor.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        if (_ownsSystem)
            await _system.Terminate().ConfigureAwait(false);
        else
            _system.Stop(_client);
    }

    private static async Task WaitAtMost(Task task, TimeSpan timeout, CancellationToken cancel) =>
        await task.WaitAsync(timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private IActorRef StartClient(ImmutableHashSet<ActorPath> contacts)
    {
        var settings = ClusterClientSettings.Create(_system).WithInitialContacts(contacts).WithBufferSize(0);
        return _system.ActorOf(ClusterClient.Props(settings), $"ipvland-client-{Guid.NewGuid():N}");
    }

    private Task<object> Send(Wire.Request request, TimeSpan timeout, CancellationToken cancel) =>
        _client.Ask<object>(new ClusterClient.Send(ClientProtocol.Path, request, localAffinity: true), timeout, cancel);

    /// <summary>Checks the connection at the start, and whenever a reply is late.</summary>
    private async Task Monitor(CancellationToken stop)
    {
        do
        {
            using var outage = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var recovery = Recover(outage.Token);
            await PingUntilReply(stop).ConfigureAwait(false);
            _firstReply.TrySetResult();
            await outage.CancelAsync().ConfigureAwait(false);
            await recovery.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _outage = null;
        } while (await _lateReplies.Reader.ReadAsync(stop).ConfigureAwait(false));
    }

    private async Task PingUntilReply(CancellationToken stop)
    {
        var replied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var delay = FirstPingInterval; !replied.Task.IsCompleted; delay = delay < CheckDelay ? delay * 1.3 : delay)
        {
            stop.ThrowIfCancellationRequested();
            _ = Ping();
            await WaitAtMost(replied.Task, delay, stop).ConfigureAwait(false);
        }

        async Task Ping()
        {
            Task reply = Send(new() { Cluster = new() }, FailoverTimeout, stop);
            await reply.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (reply.IsCompletedSuccessfully)
                replied.TrySetResult();
        }
    }

    /// <summary>
    /// Diagnoses an outage until it is cancelled. Akka replaces the configured contacts with three that a host names,
    /// and never returns to them, so its client is restarted with both if those three stay silent.
    /// </summary>
    private async Task Recover(CancellationToken cancel)
    {
        await Task.Delay(CheckDelay, cancel).ConfigureAwait(false);
        var known = _contacts.Union(await GetLearnedContacts(cancel).ConfigureAwait(false));
        var outage = new OutageDiagnosis(
            [.. known.Select(c => $"{c.Address.Host}:{c.Address.Port}").Order(StringComparer.Ordinal)],
            usesTls: known.First().Address.Protocol != "akka.tcp",
            TlsSetup.Find(_system)
        );
        _outage = outage;
        var diagnosis = outage.Run(cancel);
        try
        {
            while (true)
            {
                await Task.Delay(FailoverTimeout, cancel).ConfigureAwait(false);
                var learned = await GetLearnedContacts(cancel).ConfigureAwait(false);
                if (learned.IsSupersetOf(_contacts))
                    continue;
                _system.Stop(_client);
                _client = StartClient(_contacts.Union(learned));
            }
        }
        finally
        {
            await diagnosis.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<IImmutableSet<ActorPath>> GetLearnedContacts(CancellationToken cancel) =>
        (await _client.Ask<ContactPoints>(GetContactPoints.Instance, cancel).ConfigureAwait(false)).ContactPointsList;
}
