using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Tests.Unit.Runtime;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>A service with a plain actor system, the client actor and subscribers that record their messages.</summary>
internal sealed class EventRecorder : IAsyncDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create(
        "service",
        "akka.loglevel = OFF\nakka.stdout-loglevel = OFF"
    );

    public EventRecorder(params ClusterHost[] contacts) =>
        Client = IpvlanClient.Start(_system, new() { Contacts = [.. contacts.Select(h => $"127.0.0.1:{h.Port}")] });

    public IpvlanClient Client { get; }

    public async Task<ConcurrentQueue<object>> Subscribe<TEvent>(EventCursor? from = null, string host = "")
        where TEvent : IpvlanEvent
    {
        var received = new ConcurrentQueue<object>();
        var subscriber = _system.ActorOf(actor =>
        {
            actor.Receive<CursorAdvanced>((_, _) => { });
            actor.ReceiveAny((message, _) => received.Enqueue(message));
        });
        var request = new Subscribe<TEvent>(subscriber) { From = from, Host = host };
        await Client.Actor.Ask<Subscribed>(request, TimeSpan.FromSeconds(60));
        return received;
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await _system.Terminate();
    }
}
