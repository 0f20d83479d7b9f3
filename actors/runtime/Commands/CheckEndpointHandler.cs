using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Checks that the kernel has the link of an endpoint, with its addresses and routes. Changes nothing.
/// </summary>
internal sealed class CheckEndpointHandler(
    NodeContext node,
    KernelLanes kernel,
    ExpectedNetworks expected,
    LinkDetails details
)
{
    public async Task<object> Handle(CheckEndpointCommand command)
    {
        var (endpoint, unknown) = References.Endpoint(command.Endpoint, command.Network, node.ReadModels);
        if (endpoint is null)
            return new Refused(unknown!);
        if (
            command.Wish is { } wish
            && expected.Find(command.Network) is { } spec
            && expected.Compare(wish, spec) is { } different
        )
        {
            return different;
        }

        if (DesiredKernel.SlaveOf(endpoint, node.View.Current) is not { } link)
            return new Refused(HasNoLink(endpoint));
        var observed = await kernel.Observe([link.Sandbox]);
        return WhatIsMissing(link, observed) is { } missing ? new Refused(missing) : await details.AddTo(new(endpoint));
    }

    private static Refusal HasNoLink(EndpointState endpoint)
    {
        var stage = endpoint.Stage.ToString().ToLowerInvariant();
        var why = endpoint.Reason.Length > 0 ? $"{stage}: {endpoint.Reason}" : stage;
        return new(RefusalCodes.EndpointUnknown, $"endpoint {endpoint.Name} has no link ({why}). Join it again.");
    }

    private static Refusal? WhatIsMissing(Slave link, ObservedKernel observed)
    {
        var (sandbox, path, endpoint) = (observed.Sandboxes.Single(), link.Sandbox.Path, link.Endpoint.Short);
        if (!sandbox.Exists)
        {
            return new(
                RefusalCodes.SandboxInvalid,
                $"{path} is no longer the namespace that endpoint {endpoint} joined."
            );
        }

        if ((link.IsParentInSandbox ? sandbox.Link(link.Parent) : observed.Link(link.Parent)) is null)
        {
            var where = link.IsParentInSandbox ? $"in {path}" : "on this host";
            return new(
                RefusalCodes.ParentMissing,
                $"link {link.Name} is missing from {path} because its parent {link.Parent} does not exist {where}."
            );
        }

        var problems = new List<KernelProblem>();
        var repairs = KernelDelta.ForSlave(link, sandbox, problems).ToList();
        return (problems, repairs) switch
        {
            ([var problem, ..], _) => new(RefusalCodes.NetworkDegraded, problem.Text),
            (_, [PlugSlave]) => new(
                RefusalCodes.InterfaceMissing,
                $"link {link.Name} of endpoint {endpoint} not found in {path}."
            ),
            (_, [_, ..]) => new(
                RefusalCodes.InterfaceMissing,
                $"link {link.Name} in {path} is misconfigured. It should be up, with "
                    + $"{string.Join(", ", link.Addresses)}, and routes {string.Join("; ", link.Routes)}"
                    + $"{(link.Bandwidth is { } limits ? $", limited to {limits}" : "")}."
            ),
            _ => null,
        };
    }
}
