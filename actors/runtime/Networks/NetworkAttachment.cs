using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Attaches a network: chooses its parent link, journals the choice and waits for the link to exist.</summary>
internal sealed class NetworkAttachment(IHostNetwork network, NodeContext node, NetworkServices services)
{
    public void Attach(Attach attach, IActorRef replyTo)
    {
        if (network.PendingState.IsAttached)
        {
            network.Decide(CreateCommand(attach, network.PendingState.Parent!), _ => WaitForKernel(replyTo));
            return;
        }

        network.ContinueWith(
            services.Netlink.GetLinks(),
            kernel => AttachTo(kernel, attach, replyTo),
            e => ReplyTimedOut(e, replyTo)
        );
    }

    private void AttachTo(ObservedKernel kernel, Attach attach, IActorRef replyTo)
    {
        var (parent, refusal) = ChooseParent(attach.Spec, kernel);
        if (parent is null)
        {
            replyTo.Tell(new AttachResult(network.Id, refusal));
            return;
        }

        network.Decide(CreateCommand(attach, parent), refused =>
        {
            node.CrashPoint("network-create.attached");
            // This releases the reserved parent if the attachment was refused.
            node.View.Update(view => view.With(network.Id, network.State, events: 0));
            if (refused is null)
                WaitForKernel(replyTo);
            else
                replyTo.Tell(new AttachResult(network.Id, refused));
        });
    }

    private AttachNetwork CreateCommand(Attach attach, ParentLink parent) =>
        new(node.Now(), network.Id, attach.Spec, parent, attach.Created);

    /// <summary>
    /// Chooses and reserves the parent atomically. Networks attach concurrently, and on a shared parent the last mode
    /// set would apply to all of them.
    /// </summary>
    private (ParentLink? Link, Refusal? Refusal) ChooseParent(NetworkSpec spec, ObservedKernel kernel)
    {
        var auto = services.GetAutoParent(spec, node.HostName);
        (ParentLink? Link, Refusal? Refusal) choice = default;
        node.View.Update(view =>
        {
            choice = AttachRules.Check(network.Id, spec, node.HostName, auto, view, kernel);
            return choice.Link is { } parent ? view.WithAttaching(network.Id, spec, parent) : view;
        });
        return choice;
    }

    /// <summary>Replies only when the parent link exists in the kernel. The journal entry is not enough.</summary>
    private void WaitForKernel(IActorRef replyTo) =>
        network.ContinueWith(
            services.SyncKernel(new(network.Id)),
            report =>
            {
                node.CrashPoint("network-create.linked");
                replyTo.Tell(new AttachResult(network.Id, report is null ? null : GetLinkFailure(report)));
            },
            e => ReplyTimedOut(e, replyTo)
        );

    private void ReplyTimedOut(Exception e, IActorRef replyTo) =>
        replyTo.Tell(new AttachResult(network.Id, NetworkServices.KernelTimeoutRefusal(e)));

    private Refusal? GetLinkFailure(KernelReport report)
    {
        if (report.GetNetworkProblem(network.Id) is { } problem)
            return new(RefusalCodes.NetworkDegraded, problem.Text);
        return report.Failed.FirstOrDefault(f => AffectsNetwork(f.Op)).Fault switch
        {
            null => null,
            { Class: FaultClass.Unsupported } fault => new(
                RefusalCodes.KernelLacks,
                $"{fault.Text}: this kernel lacks a required feature. Run 'ipvlanctl doctor'."
            ),
            var fault => new(RefusalCodes.KernelRefused, fault.Text),
        };
    }

    private bool AffectsNetwork(KernelOp operation) =>
        operation switch
        {
            CreateDummy op => op.Name == network.State.Parent?.Name,
            CreateVlan op => op.Name == network.State.Parent?.Name,
            AddRoute op => network.State.Spec?.Subnets.Any(s => s.Prefix.Overlaps(op.Route.Destination)) == true,
            _ => false,
        };
}
