using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Registry;

/// <summary>Handles join tokens, enrolments and revocations. Runs inside <see cref="RegistryActor"/>.</summary>
internal sealed class HostAdmission(IRegistry registry, NodeContext node, IHostDirectory hosts)
{
    public void Handle(ChangeAccessRequest request, IActorRef replyTo) =>
        Execute(
            request.IsRevoked
                ? new RevokeAccess(request.Stamp, request.Holder)
                : new AllowAccess(request.Stamp, request.Holder),
            replyTo,
            () => new AccessChanged(registry.Version)
        );

    /// <summary>Handles a request even during recovery, which may be waiting for a host to enrol again.</summary>
    public void Handle(IEnrolmentRequest request, IActorRef replyTo)
    {
        // Only the registry's clock decides when a token expires.
        var stamp = new Stamp(node.Clock.GetUtcNow(), request.Stamp.Host) { Asker = request.Stamp.Asker };
        RegistryCommand? command = request switch
        {
            CreateJoinTokenRequest r => new CreateJoinToken(stamp, r.Hash, TimeSpan.FromSeconds(r.Seconds), r.Replaces),
            RevokeJoinTokenRequest r => new RevokeJoinToken(stamp, r.TokenId),
            EnrolHostRequest r => new EnrolHost(stamp, r.Name, r.KeyHash, r.TokenHash)
            {
                Reachable = [.. registry.State.Hosts.Where(h => hosts.IsRunning(h.Key)).Select(h => h.Value.Name)],
                Published = node.ReadModels.Catalogue.Current,
            },
            _ => null,
        };
        if (command is null)
            replyTo.Tell(ListTokens());
        else
            Execute(command, replyTo, ListTokens);

        JoinTokenList ListTokens() => new(registry.State.Enrolment.GetValidTokens(stamp.At));
    }

    private void Execute(RegistryCommand command, IActorRef replyTo, Func<IClusterMessage> createReply) =>
        registry.Decide(command, PersistCallback.OnSuccess(replyTo, () =>
            {
                registry.Publish();
                replyTo.Tell(createReply());
            }));
}
