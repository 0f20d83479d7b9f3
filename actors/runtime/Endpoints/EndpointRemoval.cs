using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Detaches the endpoint from its container and removes it. The link is deleted before the leave is persisted, so after
/// a crash the journal still records every link that may exist.
/// </summary>
internal sealed class EndpointRemoval(IEndpoint endpoint, NodeContext node, EndpointLink link)
{
    /// <summary>Detaches the endpoint. It keeps its addresses and can join again.</summary>
    public void Leave(string by, IActorRef asker) =>
        DeleteLink(asker, () => JournalLeave(LeaveReason.Asked, by, asker));

    /// <summary>Detaches the endpoint because another host now owns one of its addresses.</summary>
    public void Fence() =>
        DeleteLink(ActorRefs.Nobody, () => JournalLeave(LeaveReason.Fenced, Stamp.Node, ActorRefs.Nobody));

    public void Remove(LeaveReason reason, string by, IActorRef asker) =>
        DeleteLink(asker, () => End(reason, asker, null, by));

    /// <summary>Removes an endpoint that has no link.</summary>
    /// <param name="why">The error for the caller, or null to reply with the endpoint's state.</param>
    /// <param name="by">See <see cref="Stamp.Asker"/>.</param>
    public void End(LeaveReason reason, IActorRef asker, Refusal? why, string by = Stamp.Node)
    {
        endpoint.Begin();
        endpoint.Decide(new RemoveEndpoint(node.Now(by), reason), refusal =>
        {
            node.CrashPoint("endpoint-rm.journaled");
            if (RefusalCodes.HasStopped(refusal?.Code))
                FinishLeaving(asker, refusal); // the endpoint and its addresses remain
            else
                endpoint.End(asker, (object?)why ?? (object?)refusal ?? endpoint.State);
        });
    }

    private void DeleteLink(IActorRef asker, Action then)
    {
        endpoint.Begin();
        if (!endpoint.State.IsJoined)
        {
            then();
            return;
        }

        endpoint.Then(link.Delete(endpoint.State), fault =>
        {
            node.CrashPoint("endpoint-leave.unplugged");
            if (fault is null or { Class: FaultClass.NotFound })
                then();
            else
                FinishLeaving(asker, KernelRefusal.Of(fault));
        });
    }

    private void JournalLeave(LeaveReason reason, string by, IActorRef asker) =>
        endpoint.Decide(new LeaveEndpoint(node.Now(by), reason), refusal =>
        {
            node.CrashPoint(reason == LeaveReason.Fenced ? "endpoint-fence.journaled" : "endpoint-leave.journaled");
            FinishLeaving(asker, refusal);
        });

    /// <summary>Completes a leave, and restores the link if the journal still records the endpoint as joined.</summary>
    private void FinishLeaving(IActorRef asker, Refusal? refusal)
    {
        if (endpoint.State.IsJoined)
            link.Keep();
        endpoint.Finish(asker, refusal);
    }
}
