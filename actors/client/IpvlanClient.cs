using System.Net;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Client.Connections;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client;

/// <summary>
/// A thread-safe client that manages and watches a cluster's networks and endpoints. If the connected host fails, the
/// client switches to another within about five seconds.
/// <para>
/// Queries, creates and joins are retried automatically and take effect only once. Removes and leaves are sent once,
/// after checking that a host is responding. A <see cref="TimeoutException"/> means that the outcome is unknown: check
/// the state and retry if necessary. An <see cref="IpvlanRefusedException"/> means that nothing was changed.
/// </para>
/// </summary>
public sealed partial class IpvlanClient : IAsyncDisposable
{
    private readonly IConnection _connection;
    private readonly TimeSpan _timeout;
    private readonly string _host;
    private readonly bool _ownsConnection;

    private IpvlanClient(IConnection connection, TimeSpan timeout, string host, bool ownsConnection) =>
        (_connection, _timeout, _host, _ownsConnection) = (connection, timeout, host, ownsConnection);

    /// <summary>The fallback configuration to add when using the client with your own actor system.</summary>
    public static Config Config => ClientSystem.Config;

    /// <summary>
    /// Creates a client with its own actor system, which is terminated on disposal. No host needs to be running yet.
    /// </summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public static IpvlanClient Connect(IpvlanClientOptions options)
    {
        return new(
            ReceptionistConnection.Open(options),
            options.Timeout,
            "",
            ownsConnection: true
        );
    }

    /// <summary>
    /// Creates a client on an existing actor system that has remoting and <see cref="Config"/>. The system can have any
    /// name and need not be a cluster member.
    /// </summary>
    /// <param name="contacts">Addresses of cluster hosts, such as <c>10.0.0.1:4053</c>.</param>
    /// <exception cref="InvalidOperationException">The system lacks <see cref="Config"/>.</exception>
    /// <exception cref="ArgumentException">A contact is missing or malformed.</exception>
    public static IpvlanClient Connect(ActorSystem system, IEnumerable<string> contacts, TimeSpan? timeout = null)
    {
        CheckConfig(system);
        return new(
            ReceptionistConnection.Open(system, contacts),
            timeout ?? new IpvlanClientOptions().Timeout,
            "",
            ownsConnection: true
        );
    }

    /// <summary>
    /// Creates a client on an actor system that is a member of the hosts' cluster. The system must be named
    /// <c>ipvland</c> and have the role <c>service</c> and <see cref="Config"/>. Prefer <c>Connect</c>, because a
    /// crashed member stays in the cluster until an operator marks it down.
    /// </summary>
    /// <exception cref="InvalidOperationException">The system has the wrong name, role or configuration.</exception>
    public static IpvlanClient OfMember(ActorSystem system, TimeSpan? timeout = null)
    {
        CheckConfig(system);
        if (
            system.Name != ClientProtocol.System
            || !Akka.Cluster.Cluster.Get(system).SelfRoles.Contains(ClientProtocol.ServiceRole)
        )
        {
            throw new InvalidOperationException(
                $"to use the client as a cluster member, the actor system must be named {ClientProtocol.System} and "
                    + $"have akka.cluster.roles = [{ClientProtocol.ServiceRole}]. The role distinguishes services from "
                    + "hosts."
            );
        }

        return new(
            new MemberConnection(system),
            timeout ?? new IpvlanClientOptions().Timeout,
            "",
            ownsConnection: true
        );
    }

    /// <summary>Returns a client that shares this connection and directs its requests to the given host.</summary>
    /// <param name="host">The host's name or ID, or empty for any host.</param>
    public IpvlanClient On(string host) => new(_connection, _timeout, host, ownsConnection: false);

    /// <summary>Closes the connection. Has no effect on a client returned by <see cref="On"/>.</summary>
    public ValueTask DisposeAsync() => _ownsConnection ? _connection.DisposeAsync() : ValueTask.CompletedTask;

    private static void CheckConfig(ActorSystem system)
    {
        if (system.Serialization.FindSerializerForType(typeof(Wire.Request)) is not ClientSerializer)
        {
            throw new InvalidOperationException(
                $"actor system {system.Name} is missing the client configuration. Add it with "
                    + $"WithFallback({nameof(IpvlanClient)}.{nameof(Config)})."
            );
        }
    }
}

/// <summary>Options for a client that creates its own actor system.</summary>
public sealed record IpvlanClientOptions
{
    public string? Profile { get; init; }
    /// <summary>
    /// Addresses of cluster hosts, such as <c>10.0.0.1:4053</c>. One running host is enough to discover the others.
    /// </summary>
    public IReadOnlyList<string> Contacts { get; init; } = [];

    /// <summary>The TLS credentials, or null for plaintext.</summary>
    public MeshCredentials? Credentials { get; init; }

    /// <summary>Allows plaintext connections to other machines. Intended for test environments.</summary>
    public bool InsecureRemoting { get; init; }

    /// <summary>
    /// The local address that identifies the client to hosts, or null to use the one that routes to the first host in
    /// <c>Contacts</c>.
    /// </summary>
    public IPAddress? Bind { get; init; }

    /// <summary>The local port, or 0 for any free port.</summary>
    public int Port { get; init; }

    /// <summary>The total timeout for a request, including failover to another host.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(60);
}
