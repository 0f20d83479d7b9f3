using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Undoes changes to an endpoint's link inside its container, through one reconciliation.</summary>
internal sealed class RepairEndpointHandler(NodeContext node, NetworkServices services, LinkDetails details)
{
    public async Task<Result<EndpointReply>> Handle(RepairEndpointCommand command)
    {
        var (endpoint, notFound) = ReferenceResolver.ResolveEndpoint(command.Endpoint, node.ReadModels);
        if (endpoint is null)
            return notFound!;
        if (!endpoint.IsJoined)
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                $"cannot repair endpoint {endpoint.Name}: its state is {StateItems.FormatEnum(endpoint.Stage)}, so it "
                    + "has no link. Join it first."
            );
        }

        if (endpoint.IsHandedOver && (await services.Netlink.Identify(endpoint.Sandbox!.Path)).Sandbox is null)
            return NamespaceGone(endpoint);
        var report = await services.Reconciler.Ask<KernelReport>(
            new Reconcile(WithSandboxes: true) { Repairs = [endpoint.Endpoint] },
            NetworkServices.KernelTimeout
        );
        return GetFailure(endpoint, report) is { } failure ? failure : await details.AddTo(new(endpoint));
    }

    private static Refusal? GetFailure(EndpointState endpoint, KernelReport report)
    {
        var prefix = $"cannot repair endpoint {endpoint.Name}";
        if (report.Failure is { } cause)
            return new(RefusalCodes.KernelRefused, $"{prefix}: {cause}. It is safe to retry.");
        if (report.VanishedEndpoints.Contains(endpoint.Endpoint))
            return NamespaceGone(endpoint);
        if (report.RepairFaults.TryGetValue(endpoint.Endpoint, out var fault))
        {
            var refusal = KernelRefusal.FromFault(fault);
            return refusal with { Text = $"{prefix}: {refusal.Text}" };
        }

        return new LinkProblemIndex(report).GetProblem(endpoint) is { Length: > 0 } problem
            ? new(RefusalCodes.NetworkDegraded, $"{prefix}: {problem}")
            : null;
    }

    private static Refusal NamespaceGone(EndpointState endpoint) =>
        new(
            RefusalCodes.SandboxInvalid,
            $"cannot repair endpoint {endpoint.Name}: namespace {endpoint.Sandbox!.Path} was not found. Restart the "
                + "container."
        );
}
