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
internal sealed class EndpointJoining(IEndpoint endpoint, NodeContext node, EndpointLink link, EndpointRemoval removal)
{
    private static readonly Refusal NetworkLeft = new(
        RefusalCodes.NetworkUnknown,
        "the network was detached from this host during the join."
    );

    public void Join(JoinAt join, IActorRef asker)
    {
        var attempt = new Attempt(asker, !endpoint.Decided.Exists, !endpoint.Decided.IsJoined);
        endpoint.Begin();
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
            if (DesiredKernel.SlaveOf(endpoint.State, node.View.Current) is { } slave)
                MakeLink(slave, attempt, join.Trace);
            else
                Undo(attempt, NetworkLeft);
        });
    }

    /// <summary>
    /// Creates the link for a container runtime, which moves it into the sandbox. On a repeated request the runtime may
    /// already have moved the link, in which case nothing is created.
    /// </summary>
    public void HandOver(HandOver handOver, IActorRef asker)
    {
        var (before, sandbox) = (endpoint.Decided, handOver.Sandbox);
        var attempt = new Attempt(asker, IsNew: false, !before.IsJoined || before.Sandbox != sandbox);
        var command = new HandOverEndpoint(
            node.Now(handOver.Asker),
            sandbox,
            Ownership.TemporaryName(endpoint.Id),
            ContainerRoutes.BringsDefault(before, sandbox, handOver.PicksDefault, node.View.Current)
        );
        endpoint.Begin();
        endpoint.Decide(command, refusal =>
        {
            node.CrashPoint("endpoint-handover.journaled");
            if (refusal is not null)
                endpoint.Finish(asker, refusal);
            else if (DesiredKernel.RuntimeLinkOf(endpoint.State, node.View.Current) is { } made)
                MakeRuntimeLink(made, attempt);
            else
                Undo(attempt, NetworkLeft);
        });
    }

    /// <summary>
    /// Rejects the join and releases a new endpoint's addresses. After a journal failure the outcome is unknown, so the
    /// addresses stay allocated.
    /// </summary>
    private void RefuseJoin(Attempt attempt, Refusal refusal)
    {
        if (attempt.IsNew && !RefusalCodes.HasStopped(refusal.Code))
            endpoint.End(attempt.Asker, refusal);
        else
            endpoint.Finish(attempt.Asker, refusal);
    }

    private void MakeLink(Slave slave, Attempt attempt, ActivityContext trace)
    {
        var span = Spans.Start("plug the link", trace);
        endpoint.Then(link.Make(slave, attempt.IsFresh, span.Or(trace)), fault =>
        {
            span?.Dispose();
            node.CrashPoint("endpoint-join.plugged");
            if (fault is null)
                endpoint.Finish(attempt.Asker, null);
            else if (fault.Class == FaultClass.Transient && attempt.IsFresh) // the link may exist anyway
                endpoint.Then(link.Delete(endpoint.State), _ => Undo(attempt, KernelRefusal.Of(fault)));
            else
                Undo(attempt, KernelRefusal.Of(fault));
        });
    }

    private void MakeRuntimeLink(RuntimeLink made, Attempt attempt) =>
        endpoint.Then(link.MakeForRuntime(made, endpoint.State.Sandbox!, attempt.IsFresh), fault =>
        {
            node.CrashPoint("endpoint-handover.made");
            if (fault is null)
                endpoint.Finish(attempt.Asker, null);
            else
                Undo(attempt, KernelRefusal.Of(fault));
        });

    /// <summary>
    /// Rolls back a failed join. A new endpoint is removed, and an existing one keeps its addresses. An endpoint that
    /// was already joined stays joined, because its container may be running.
    /// </summary>
    private void Undo(Attempt attempt, Refusal why)
    {
        if (!attempt.IsFresh)
        {
            endpoint.Finish(attempt.Asker, why);
            return;
        }

        endpoint.Decide(new FailJoin(node.Now(), why.Text), _ =>
        {
            if (attempt.IsNew)
                removal.End(LeaveReason.Asked, attempt.Asker, why);
            else
                endpoint.Finish(attempt.Asker, why);
        });
    }

    /// <param name="IsNew">Whether this join creates the endpoint.</param>
    /// <param name="IsFresh">Whether the endpoint was not yet joined to this sandbox.</param>
    private sealed record Attempt(IActorRef Asker, bool IsNew, bool IsFresh);
}
