using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>The meaning of a request that names an endpoint but no host.</summary>
internal enum EndpointScope
{
    /// <summary>The client did not reply to the probe.</summary>
    Unknown,

    /// <summary>The endpoint is on the connected host, as for clients of version 0.10 and older.</summary>
    Host,

    /// <summary>The endpoint is on any host, as for clients since version 1.0.</summary>
    Cluster,
}

/// <summary>Tells a client of version 1.0 from an older one, and reports the result to its parent.</summary>
/// <remarks>
/// Both send identical requests and handshakes, so the probe tests the client's schema. Akka answers
/// <see cref="Identify"/> with a copy of the message's ID, which passes through the client's serializer. That discards
/// unknown fields in every release, so <c>list_rules</c>, which version 1.0 added, comes back only from 1.0 or later.
/// </remarks>
internal sealed class ReleaseProbeActor(Address client, Wire.Request request, IActorRef replyTo) : UntypedActor
{
    /// <summary>A client repeats a query after 3 s, but not a command.</summary>
    private TimeSpan Timeout => TimeSpan.FromSeconds(request.Endpoint is null ? 10 : 2);

    protected override void PreStart()
    {
        Context.SetReceiveTimeout(Timeout);
        Context
            .ActorSelection(new RootActorPath(client) / "user")
            .Tell(new Identify(new Wire.Request { ListRules = new() }), Self);
    }

    protected override void OnReceive(object message)
    {
        // An identity without a subject comes from this host's Akka, which could not deliver the probe.
        var scope = message switch
        {
            ActorIdentity { Subject: not null, MessageId: Wire.Request { ListRules: null } } => EndpointScope.Host,
            ActorIdentity { Subject: not null, MessageId: Wire.Request } => EndpointScope.Cluster,
            _ => EndpointScope.Unknown,
        };
        Context.Parent.Tell(new Probed(request, scope), replyTo);
        Context.Stop(Self);
    }

    public sealed record Probed(Wire.Request Request, EndpointScope Scope);
}
