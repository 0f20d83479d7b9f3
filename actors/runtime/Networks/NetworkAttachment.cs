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
    public void Attach(Attach attach, IActorRef asker)
    {
        if (network.Decided.IsAttached)
        {
            network.Decide(CommandFor(attach, network.Decided.Parent!), _ => WaitForKernel(asker));
            return;
        }

        network.Then(services.Lanes.Links(), kernel => AttachTo(kernel, attach, asker), e => NoAnswer(e, asker));
    }

    private void AttachTo(ObservedKernel kernel, Attach attach, IActorRef asker)
    {
        var (parent, refusal) = ChooseParent(attach.Spec, kernel);
        if (parent is null)
        {
            asker.Tell(new AttachResult(network.Id, refusal));
            return;
        }

        network.Decide(CommandFor(attach, parent), refused =>
        {
            node.CrashPoint("network-create.attached");
            // This releases the reserved parent if the attachment was refused.
            node.View.Update(view => view.With(network.Id, network.State, events: 0));
            if (refused is null)
                WaitForKernel(asker);
            else
                asker.Tell(new AttachResult(network.Id, refused));
        });
    }

    private AttachNetwork CommandFor(Attach attach, ParentLink parent) =>
        new(node.Now(), network.Id, attach.Spec, parent, attach.Created);

    /// <summary>
    /// Chooses and reserves the parent atomically. Networks attach concurrently, and on a shared parent the last mode
    /// set would apply to all of them.
    /// </summary>
    private (ParentLink? Link, Refusal? Refusal) ChooseParent(NetworkSpec spec, ObservedKernel kernel)
    {
        var auto = services.AutoLink(spec, node.HostName);
        (ParentLink? Link, Refusal? Refusal) choice = default;
        node.View.Update(view =>
        {
            choice = AttachRules.Check(network.Id, spec, node.HostName, auto, view, kernel);
            return choice.Link is { } parent ? view.WithAttaching(network.Id, spec, parent) : view;
        });
        return choice;
    }

    /// <summary>Replies only when the parent link exists in the kernel. The journal entry is not enough.</summary>
    private void WaitForKernel(IActorRef asker) =>
        network.Then(
            services.FollowInKernel(new(network.Id)),
            report =>
            {
                node.CrashPoint("network-create.linked");
                asker.Tell(new AttachResult(network.Id, report is null ? null : WhyNotLinked(report)));
            },
            e => NoAnswer(e, asker)
        );

    private void NoAnswer(Exception e, IActorRef asker) =>
        asker.Tell(new AttachResult(network.Id, NetworkServices.NoAnswer(e)));

    private Refusal? WhyNotLinked(KernelReport report)
    {
        if (report.Of(network.Id) is { } problem)
            return new(RefusalCodes.NetworkDegraded, problem.Text);
        return report.Failed.FirstOrDefault(f => IsOfNetwork(f.Op)).Fault switch
        {
            null => null,
            { Class: FaultClass.Unsupported } fault => new(
                RefusalCodes.KernelLacks,
                $"{fault.Text}: this kernel lacks a required feature. Run 'ipvlanctl doctor'."
            ),
            var fault => new(RefusalCodes.KernelRefused, fault.Text),
        };
    }

    private bool IsOfNetwork(KernelOp operation) =>
        operation switch
        {
            CreateDummy op => op.Name == network.State.Parent?.Name,
            CreateVlan op => op.Name == network.State.Parent?.Name,
            AddRoute op => network.State.Spec?.Subnets.Any(s => s.Prefix.Overlaps(op.Route.Destination)) == true,
            _ => false,
        };
}
