using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Handles join tokens, enrolments and revocations. Runs inside <see cref="RegistryActor"/>.</summary>
internal sealed class HostAdmission(IRegistry registry, NodeContext node, IHostDirectory hosts)
{
    public void Handle(ChangeAccessRequest request, IActorRef replyTo)
    {
        if (request.IsRevoked && CheckRevocable(request.Holder) is { } refusal)
        {
            replyTo.Tell(new RegistryRefused(refusal));
            return;
        }

        Execute(
            request.IsRevoked
                ? new RevokeAccess(request.Stamp, request.Holder)
                : new AllowAccess(request.Stamp, request.Holder),
            replyTo,
            () => new AccessChanged(registry.Version)
        );
    }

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

    /// <summary>Refuses a revocation that could not be undone, or that would miss the host that it names.</summary>
    private Refusal? CheckRevocable(string holder)
    {
        if (
            HostNames.Match(holder, node.HostName)
            || (hosts.GetCertificate(node.Host) is { } own && Revocations.Covers(holder, own))
        )
        {
            return Revocations.RefuseRegistryHost(holder, node.HostName);
        }

        foreach (var (id, host) in registry.State.Hosts.Where(h => HostNames.Match(holder, h.Value.Name)))
        {
            if (hosts.GetCertificate(id) is { Role: CertificateRole.None } used && !Revocations.Covers(holder, used))
            {
                return new(
                    RefusalCodes.RequestInvalid,
                    $"revoking {holder} would not disconnect host {host.Name}, which uses a certificate issued to "
                        + $"{used.Name}. Run 'ipvlanctl access revoke {used.Fingerprint}' to revoke that certificate."
                );
            }
        }

        return null;
    }

    private void Execute(RegistryCommand command, IActorRef replyTo, Func<IClusterMessage> createReply) =>
        registry.Decide(command, PersistCallback.OnSuccess(replyTo, () =>
            {
                registry.Publish();
                replyTo.Tell(createReply());
            }));
}
