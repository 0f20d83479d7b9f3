using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;

namespace Tenants.Service;

/// <summary>
/// Attaches a container to its tenant's network. The reply is an <see cref="EndpointInfo"/> or a
/// <see cref="RequestRefused"/>.
/// </summary>
/// <param name="Container">The name of the container's network namespace on that host.</param>
public sealed record Attach(byte Tenant, string Host, string Container);

/// <summary>Lists the latest changes to the tenants' networks and containers, whoever made them.</summary>
public sealed record GetActivity;

/// <summary>Gives tenant N the network 10.N.0.0/16, and records the events of all tenants.</summary>
public sealed class TenantActor : ReceiveActor
{
    private const string Prefix = "tenant-";
    private const int MaxActivity = 1000;

    private readonly IActorRef _ipvlan;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<string, string> _namesByEndpointId = [];
    private readonly Queue<string> _activity = [];

    public TenantActor(IActorRef ipvlan)
    {
        _ipvlan = ipvlan;
        Receive<Attach>(attach => _ = AttachContainer(ipvlan, attach).PipeTo(Sender));
        Receive<GetActivity>(_ => Sender.Tell(_activity.ToArray()));

        Receive<Subscribed>(_ => _log.Info("Subscribed to the cluster's events"));
        Receive<IpvlanEvent>(OnEvent);
        Receive<EventsMissed>(missed => Record($"some events are missing: {missed.Reason}"));
        Receive<RequestRefused>(refused => _log.Error("The subscription has ended: {0}", refused));
        Receive<Status.Failure>(failure => _log.Error("The subscription has ended: {0}", failure.Cause.Message));
    }

    // A service with a database would store each event's Cursor there, and subscribe from the last one.
    protected override void PreStart() =>
        _ipvlan.Tell(new Subscribe<IpvlanEvent>(Self) { From = EventCursor.Beginning });

    private static async Task<object> AttachContainer(IActorRef ipvlan, Attach attach)
    {
        var network = Prefix + attach.Tenant;
        var create = new CreateNetwork(network)
        {
            Subnets = [$"10.{attach.Tenant}.0.0/16"],
            Options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
            Key = network, // Repeating the request with this key returns the existing network.
        };
        if (await ipvlan.Ask<object>(create) is RequestRefused refused)
            return refused;
        return await ipvlan.Ask<object>(
            new JoinEndpoint(network, attach.Container) { Host = attach.Host, Name = $"{network}-{attach.Container}" }
        );
    }

    private static bool IsTenants(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    private void OnEvent(IpvlanEvent change)
    {
        switch (change)
        {
            case NetworkCreated created when IsTenants(created.Name):
                Record($"{created.Name} was created");
                break;
            case EndpointCreated created when IsTenants(created.Name):
                _namesByEndpointId[created.EndpointId] = created.Name;
                Record($"{created.Name} got {string.Join(", ", created.Addresses)} on {created.Host}");
                break;
            case EndpointRemoved removed when _namesByEndpointId.Remove(removed.EndpointId, out var name):
                Record($"{name} was removed from {removed.Host}");
                break;
        }
    }

    private void Record(string line)
    {
        _log.Info("{0}", line);
        _activity.Enqueue(line);
        if (_activity.Count > MaxActivity)
            _activity.Dequeue();
    }
}

public static class TenantExtensions
{
    /// <summary>Starts the <see cref="TenantActor"/>. Call it after <c>WithIpvlanClient</c>.</summary>
    public static AkkaConfigurationBuilder WithTenants(this AkkaConfigurationBuilder akka) =>
        akka.WithActors(
            (system, registry) =>
                registry.Register<TenantActor>(
                    system.ActorOf(Props.Create<TenantActor>(registry.Get<IpvlanClient>()), "tenants")
                )
        );
}
