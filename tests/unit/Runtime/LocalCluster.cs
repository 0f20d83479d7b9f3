using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Replaces the cluster connection in single-host tests and runs the real registry locally.</summary>
/// <param name="isRegistryUnreachable">Whether to simulate an unreachable registry.</param>
internal sealed class LocalCluster(NodeContext node, bool isRegistryUnreachable) : UntypedActor, IWithTimers
{
    private readonly HostReportProvider _report = new(node);
    private ClusterListeners? _listeners;
    private IActorRef _registry = ActorRefs.Nobody;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterListeners listeners when isRegistryUnreachable:
                _listeners = listeners;
                break;
            case IRegistryRequest when isRegistryUnreachable:
                Sender.Tell(new RegistryRefused(new(RefusalCodes.RegistryUnreachable, "the registry is down.")));
                break;
            case ClusterListeners listeners:
                _listeners = listeners;
                _registry = RegistryActor
                    .Supervised(node, new Directory(node.Host, Self), Self)
                    .Start(Context, "registry");
                Register();
                break;
            case PublishCatalogue publish:
                _listeners!.Networks.Tell(new CatalogueUpdate(publish.Catalogue));
                _listeners.Routes.Tell(new CatalogueUpdate(publish.Catalogue));
                break;
            case IRegistryRequest or CatalogueRequest:
                _registry.Forward(message);
                break;
            case SurrenderRequest surrender:
                _ = _listeners!
                    .Networks.Ask<object>(new Surrender(surrender.Network))
                    .PipeTo(Sender, success: reply => new BlocksSurrendered(
                        surrender.Network,
                        node.Host,
                        reply as Refusal
                    )
                    {
                        Claims = reply is SurrenderResult given ? given.Claims : [],
                    });
                break;
            case PrepareUpdateRequest update:
                _ = new HostRequestHandler(node, _listeners!.Networks).Handle(update).PipeTo(Sender);
                break;
            case HostKnown:
                _listeners!.Host.Tell(message);
                break;
            case RegistryRefused:
                _listeners!.Host.Tell(message);
                Timers.StartSingleTimer("again", Done.Instance, TimeSpan.FromMilliseconds(50));
                break;
            case Done:
                Register();
                break;
            case HostReportRequest request:
                Sender.Tell(_report.GetPart(request));
                break;
            case OwnRoutes or EndMembership or BlocksReleased:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Register() => _registry.Tell(_report.BuildRegistration(needsMerge: false));

    private sealed class Directory(HostId self, IActorRef mesh) : IHostDirectory
    {
        public ICanTell? Find(HostId host) => host == self ? mesh : null;

        public Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm) => null;

        public bool DownUnreachable(HostId host, Address? except = null) => false;
    }
}
