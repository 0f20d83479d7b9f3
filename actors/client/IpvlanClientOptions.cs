using System.Net;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client;

/// <summary>Options for a client that creates its own actor system.</summary>
public sealed record IpvlanClientOptions
{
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
