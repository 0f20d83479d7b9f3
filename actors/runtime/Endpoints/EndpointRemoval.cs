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
    public void Leave(string caller, IActorRef replyTo) =>
        DeleteLink(replyTo, () => PersistLeave(LeaveReason.Asked, caller, replyTo));

    /// <summary>Detaches the endpoint because another host now owns one of its addresses.</summary>
    public void Fence() =>
        DeleteLink(ActorRefs.Nobody, () => PersistLeave(LeaveReason.Fenced, Stamp.Node, ActorRefs.Nobody));

    public void Remove(LeaveReason reason, string caller, IActorRef replyTo) =>
        DeleteLink(replyTo, () => RemoveUnlinked(reason, replyTo, null, caller));

    /// <summary>Removes an endpoint that has no link.</summary>
    /// <param name="error">The error for the caller, or null to reply with the endpoint's state.</param>
    /// <param name="caller">See <see cref="Stamp.Asker"/>.</param>
    public void RemoveUnlinked(LeaveReason reason, IActorRef replyTo, Refusal? error, string caller = Stamp.Node)
    {
        endpoint.BeginOperation();
        endpoint.Decide(new RemoveEndpoint(node.Now(caller), reason), refusal =>
        {
            node.CrashPoint("endpoint-rm.journaled");
            if (RefusalCodes.HasStopped(refusal?.Code))
                FinishLeaving(replyTo, refusal); // the endpoint and its addresses remain
            else
                endpoint.CompleteRemoval(replyTo, (object?)error ?? (object?)refusal ?? endpoint.State);
        });
    }

    private void DeleteLink(IActorRef replyTo, Action callback)
    {
        endpoint.BeginOperation();
        if (!endpoint.State.IsJoined)
        {
            callback();
            return;
        }

        endpoint.ContinueWith(link.Delete(endpoint.State), fault =>
        {
            node.CrashPoint("endpoint-leave.unplugged");
            if (fault is null or { Class: FaultClass.NotFound })
                callback();
            else
                FinishLeaving(replyTo, KernelRefusal.FromFault(fault));
        });
    }

    private void PersistLeave(LeaveReason reason, string caller, IActorRef replyTo) =>
        endpoint.Decide(new LeaveEndpoint(node.Now(caller), reason), refusal =>
        {
            node.CrashPoint(reason == LeaveReason.Fenced ? "endpoint-fence.journaled" : "endpoint-leave.journaled");
            FinishLeaving(replyTo, refusal);
        });

    /// <summary>Completes a leave, and restores the link if the journal still records the endpoint as joined.</summary>
    private void FinishLeaving(IActorRef replyTo, Refusal? refusal)
    {
        if (endpoint.State.IsJoined)
            link.CancelDelete();
        endpoint.CompleteOperation(replyTo, refusal);
    }
}
