using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Joins the endpoint to a container. The join is persisted before the link is created, and rolled back if the kernel
/// rejects it.
/// </summary>
internal sealed class EndpointConnector(
    IEndpoint endpoint,
    NodeContext node,
    EndpointLink link,
    EndpointRemoval removal
)
{
    private static readonly Refusal NetworkDetachedRefusal = new(
        RefusalCodes.NetworkUnknown,
        "the network was detached from this host during the join."
    );

    public void Join(JoinWithAddresses join, IActorRef replyTo)
    {
        var attempt = new Attempt(replyTo, !endpoint.PendingState.Exists, !endpoint.PendingState.IsJoined);
        endpoint.BeginOperation();
        var span = Spans.Start("journal the join", join.Trace);
        endpoint.Decide(join.Command, refusal =>
        {
            span?.Dispose();
            if (refusal is not null)
            {
                RefuseJoin(attempt, refusal);
                return;
            }

            node.CrashPoint("endpoint-join.journaled");
            if (DesiredKernel.GetSlave(endpoint.State, node.View.Current) is { } slave)
                CreateLink(slave, attempt, join.Trace);
            else
                RollBack(attempt, NetworkDetachedRefusal);
        });
    }

    /// <summary>
    /// Creates the link for a container runtime, which moves it into the sandbox. On a repeated request the runtime may
    /// already have moved the link, in which case nothing is created.
    /// </summary>
    public void HandOver(HandOver handOver, IActorRef replyTo)
    {
        var (previous, sandbox) = (endpoint.PendingState, handOver.Sandbox);
        var attempt = new Attempt(replyTo, IsNew: false, !previous.IsJoined || previous.Sandbox != sandbox);
        var command = new HandOverEndpoint(
            node.Now(handOver.Caller),
            sandbox,
            Ownership.TemporaryName(endpoint.Id),
            ContainerRoutes.ProvidesDefaultRoute(previous, sandbox, handOver.PicksDefault, node.View.Current)
        );
        endpoint.BeginOperation();
        endpoint.Decide(command, refusal =>
        {
            node.CrashPoint("endpoint-handover.journaled");
            if (refusal is not null)
                endpoint.CompleteOperation(replyTo, refusal);
            else if (DesiredKernel.GetRuntimeLink(endpoint.State, node.View.Current) is { } runtimeLink)
                CreateLinkForRuntime(runtimeLink, attempt);
            else
                RollBack(attempt, NetworkDetachedRefusal);
        });
    }

    /// <summary>
    /// Rejects the join and releases a new endpoint's addresses. After a journal failure the outcome is unknown, so the
    /// addresses stay allocated.
    /// </summary>
    private void RefuseJoin(Attempt attempt, Refusal refusal)
    {
        if (attempt.IsNew && !RefusalCodes.HasStopped(refusal.Code))
            endpoint.CompleteRemoval(attempt.ReplyTo, refusal);
        else
            endpoint.CompleteOperation(attempt.ReplyTo, refusal);
    }

    private void CreateLink(Slave slave, Attempt attempt, ActivityContext trace)
    {
        var span = Spans.Start("plug the link", trace);
        endpoint.ContinueWith(link.Create(slave, attempt.IsFresh, span.ContextOr(trace)), fault =>
        {
            span?.Dispose();
            node.CrashPoint("endpoint-join.plugged");
            if (fault is null)
                endpoint.CompleteOperation(attempt.ReplyTo, null);
            else if (fault.Class == FaultClass.Transient && attempt.IsFresh) // the link may exist anyway
                endpoint.ContinueWith(link.Delete(endpoint.State), _ => RollBack(attempt, KernelRefusal.FromFault(fault)));
            else
                RollBack(attempt, KernelRefusal.FromFault(fault));
        });
    }

    private void CreateLinkForRuntime(RuntimeLink runtimeLink, Attempt attempt) =>
        endpoint.ContinueWith(link.CreateForRuntime(runtimeLink, endpoint.State.Sandbox!, attempt.IsFresh), fault =>
        {
            node.CrashPoint("endpoint-handover.made");
            if (fault is null)
                endpoint.CompleteOperation(attempt.ReplyTo, null);
            else
                RollBack(attempt, KernelRefusal.FromFault(fault));
        });

    /// <summary>
    /// Rolls back a failed join. A new endpoint is removed, and an existing one keeps its addresses. An endpoint that
    /// was already joined stays joined, because its container may be running.
    /// </summary>
    private void RollBack(Attempt attempt, Refusal reason)
    {
        if (!attempt.IsFresh)
        {
            endpoint.CompleteOperation(attempt.ReplyTo, reason);
            return;
        }

        endpoint.Decide(new FailJoin(node.Now(), reason.Text), _ =>
        {
            if (attempt.IsNew)
                removal.RemoveUnlinked(LeaveReason.Asked, attempt.ReplyTo, reason);
            else
                endpoint.CompleteOperation(attempt.ReplyTo, reason);
        });
    }

    /// <param name="IsNew">Whether this join creates the endpoint.</param>
    /// <param name="IsFresh">Whether the endpoint was not yet joined to this sandbox.</param>
    private sealed record Attempt(IActorRef ReplyTo, bool IsNew, bool IsFresh);
}
