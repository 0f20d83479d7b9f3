namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Checks that an endpoint is joined and fully configured in the kernel, without repairing it. The reply is
/// <see cref="EndpointReply"/>, or a refusal if anything is missing.
/// </summary>
/// <param name="Network">The network to search for the endpoint.</param>
public sealed record CheckEndpointCommand(string Endpoint, string Network)
    : ClientCommand<EndpointReply>(CommandQueue.Endpoints, IsMutating: false)
{
    /// <summary>The expected network configuration, or null to accept any.</summary>
    public ExpectedNetwork? Expected { get; init; }

    /// <summary>Returns null, because a check changes no network.</summary>
    protected override Result<string>? GetTargetNetwork(IClusterModels models) => null;

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("endpoint", Endpoint), ("network", Network)) ?? Expected?.CheckLimits();

    public override async Task<Result<EndpointReply>> Handle(CommandContext context)
    {
        var command = context.Cni.Translate(this);
        var (endpoint, notFound) = ReferenceResolver.ResolveEndpoint(command.Endpoint, command.Network, context.Models);
        if (endpoint is null)
            return notFound!;
        if (
            command.Expected is { } expectedNetwork
            && context.ExpectedNetworks.Find(command.Network) is { } spec
            && context.ExpectedNetworks.Compare(expectedNetwork, spec) is { } mismatch
        )
        {
            return mismatch;
        }

        if (DesiredKernel.GetSlave(endpoint, context.Models.View.Current) is not { } link)
            return NoLinkRefusal(endpoint);
        var sandbox = await context.Kernel.ReadSandbox(link.Sandbox);
        var parent = link.IsParentInSandbox ? sandbox.Link(link.Parent) : await context.Kernel.Find(link.Parent);
        return CheckLink(link, sandbox, parent) is { } missing ? missing : await context.AddLinkDetails(new(endpoint));
    }

    private static Refusal NoLinkRefusal(EndpointState endpoint)
    {
        var stage = endpoint.Stage.ToString().ToLowerInvariant();
        var reason = endpoint.Reason.Length > 0 ? $"{stage}: {endpoint.Reason}" : stage;
        return new(RefusalCodes.EndpointUnknown, $"endpoint {endpoint.Name} has no link ({reason}). Join it again.");
    }

    private static Refusal? CheckLink(Slave link, ObservedSandbox sandbox, ObservedLink? parent)
    {
        var (path, endpoint) = (link.Sandbox.Path, link.Endpoint.Short);
        if (!sandbox.Exists)
        {
            return new(
                RefusalCodes.SandboxInvalid,
                $"{path} is no longer the namespace that endpoint {endpoint} joined."
            );
        }

        if (parent is null)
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
