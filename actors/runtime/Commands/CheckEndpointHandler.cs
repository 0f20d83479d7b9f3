using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Checks that the kernel has the link of an endpoint, with its addresses and routes. Changes nothing.
/// </summary>
internal sealed class CheckEndpointHandler(
    NodeContext node,
    NetlinkWorkerPool kernel,
    ExpectedNetworks expected,
    LinkDetails details
)
{
    public async Task<Result<EndpointReply>> Handle(CheckEndpointCommand command)
    {
        var (endpoint, notFound) = ReferenceResolver.ResolveEndpoint(
            command.Endpoint,
            command.Network,
            node.ReadModels
        );
        if (endpoint is null)
            return notFound!;
        if (
            command.Expected is { } expectedNetwork
            && expected.Find(command.Network) is { } spec
            && expected.Compare(expectedNetwork, spec) is { } mismatch
        )
        {
            return mismatch;
        }

        if (DesiredKernel.GetSlave(endpoint, node.View.Current) is not { } link)
            return NoLinkRefusal(endpoint);
        var observed = await kernel.Observe([link.Sandbox]);
        return CheckLink(link, observed) is { } missing ? missing : await details.AddTo(new(endpoint));
    }

    private static Refusal NoLinkRefusal(EndpointState endpoint)
    {
        var stage = endpoint.Stage.ToString().ToLowerInvariant();
        var reason = endpoint.Reason.Length > 0 ? $"{stage}: {endpoint.Reason}" : stage;
        return new(RefusalCodes.EndpointUnknown, $"endpoint {endpoint.Name} has no link ({reason}). Join it again.");
    }

    private static Refusal? CheckLink(Slave link, ObservedKernel observed)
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
            var location = link.IsParentInSandbox ? $"in {path}" : "on this host";
            return new(
                RefusalCodes.ParentMissing,
                $"link {link.Name} is missing from {path} because its parent {link.Parent} does not exist {location}."
            );
        }

        var problems = new List<KernelProblem>();
        var repairs = KernelDelta
            .ForSlave(link, LinkDifferences.IgnoreChainedPlugins(sandbox, link), problems)
            .ToList();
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
                    + $"{(link.Spec.Bandwidth is { } limits ? $", limited to {limits}" : "")}."
            ),
            _ => null,
        };
    }
}
