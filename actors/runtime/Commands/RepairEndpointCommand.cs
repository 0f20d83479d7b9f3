using System.Runtime.CompilerServices;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Restores the configuration of an endpoint's link, or re-creates the link if it is missing.</summary>
public sealed record RepairEndpointCommand(string Endpoint) : AttachCommand<EndpointReply>(CommandQueue.Endpoints)
{
    protected override Result<string>? GetTargetNetwork(IClusterModels models) =>
        ResolveEndpointNetwork(Endpoint, models);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("endpoint", Endpoint));

    public override async Task<Result<EndpointReply>> Handle(CommandContext context)
    {
        var (endpoint, notFound) = ReferenceResolver.ResolveEndpoint(Endpoint, context.Models);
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

        if (endpoint.IsHandedOver && (await context.Kernel.Identify(endpoint.Sandbox!.Path)).Sandbox is null)
            return NamespaceGone(endpoint);
        var report = await context.Services.Reconciler.Ask<KernelReport>(
            new Reconcile(WithSandboxes: true) { Repairs = [endpoint.Endpoint], Only = endpoint.Sandbox },
            NetworkServices.KernelTimeout
        );
        var type = context.Models.GetSpec(endpoint.Network)?.LinkType;
        return GetFailure(endpoint, type, report) is { } failure
            ? failure
            : await context.AddLinkDetails(new(endpoint));
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.RepairEndpoint,
            request => new RepairEndpointCommand(request.RepairEndpoint.Endpoint),
            (reply, _, models) => ClientReplies.ToProto(reply, models)
        );

    private static Refusal? GetFailure(EndpointState endpoint, LinkType? type, KernelReport report)
    {
        var prefix = $"cannot repair endpoint {endpoint.Name}";
        if (report.Failure is { } cause)
            return new(RefusalCodes.KernelRefused, $"{prefix}: {cause}. It is safe to retry.");
        if (report.VanishedEndpoints.Contains(endpoint.Endpoint))
            return NamespaceGone(endpoint);
        if (report.RepairFaults.TryGetValue(endpoint.Endpoint, out var fault))
        {
            var refusal = KernelRefusal.FromFault(fault, type);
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
