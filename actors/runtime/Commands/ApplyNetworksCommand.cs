using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clients;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Creates, updates and optionally removes networks to match a list. All steps are checked before the first one runs.
/// If a step still fails, the refusal <c>apply-incomplete</c> lists the steps that took effect.
/// </summary>
/// <remarks>The reply is the plan that was carried out, or that a dry run would carry out.</remarks>
public sealed record ApplyNetworksCommand(DesiredNetworks Desired, bool IsDryRun = false)
    : ClientCommand<ApplyPlan>(CommandQueue.Networks)
{
    /// <summary>Returns null, because the handler authorizes the command of each step.</summary>
    protected override Result<string>? GetTargetNetwork(IClusterModels models) => null;

    public override Refusal? CheckLimits() => Desired.CheckLimits();

    public override Task<Result<ApplyPlan>> Handle(CommandContext context) =>
        new ApplyNetworksHandler(context).Handle(this);

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ApplyNetworks,
            request => FromProto(request.ApplyNetworks),
            (plan, request, _) => ClientReplies.ToProto(plan, request.ApplyNetworks.DryRun)
        );

    private static ApplyNetworksCommand FromProto(Wire.ApplyNetworks request) =>
        new(
            new([.. request.Networks.Select(ClientCommands.FromProto)])
            {
                External = [.. request.External],
                Project = request.Project.Length > 0 ? request.Project : DesiredNetworks.DefaultProject,
                Prune = request.Prune,
            },
            request.DryRun
        );
}

/// <summary>Plans an apply, checks every step against this host and the cluster, and then runs the steps.</summary>
internal sealed class ApplyNetworksHandler(CommandContext context)
{
    private const int MaxErrors = 100;
    private const int MaxListedEndpoints = 5;

    /// <summary>No step starts after this time, so that the reply precedes the APIs' timeouts.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(40);

    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(2);

    public async Task<Result<ApplyPlan>> Handle(ApplyNetworksCommand command)
    {
        var (desired, models) = (command.Desired, context.Models);
        if (desired.Names.FirstOrDefault() is { } first)
        {
            if (ReferenceResolver.CheckCatalogueAvailable(first, models) is { } unavailable)
                return unavailable;
        }

        // An invalid request fails without the registry. Any other plan must rest on the registry's current state.
        var plan = Plan(desired);
        if (plan.Errors.IsEmpty && !CheckRights(plan).Any())
        {
            if (await context.CatchUp() is { } outdated)
                return outdated;
            plan = Plan(desired);
        }

        var forbidden = CheckRights(plan).ToList();
        List<Refusal> errors = [.. forbidden, .. plan.Errors, .. CheckRemovals(plan), .. await CheckHost(plan)];
        if (forbidden.Count == 0)
            errors.AddRange(await CheckUpdates(plan));
        if (errors.Count > 0)
            return new Refused([.. Truncate([.. errors.Distinct()])]);
        var warnings = plan
            .Steps.Where(step => step.Action != ApplyAction.Remove)
            .SelectMany(step =>
                ListNetworkHostsCommand
                    .GetWarnings(step.Network, step.Spec, context.Node)
                    .Select(w => FormatWarning(step, w))
            )
            .Concat(plan.Warnings)
            .ToList();
        if (!command.IsDryRun && await Execute([.. GetChanges(plan)], warnings) is { } failure)
            return failure;
        var names = plan.Steps.Where(step => step.Action != ApplyAction.Remove).Select(step => step.Spec.Name);
        return plan with
        {
            PendingHosts = command.IsDryRun
                ? []
                : await context.WaitForHosts(ConfigurationPart.Networks, names.ToHashSet()),
            Warnings = [.. warnings.Distinct().Take(MaxErrors).Select(w => NetworkNames.ReplaceGenerated(w, models))],
        };
    }

    private ApplyPlan Plan(DesiredNetworks desired) =>
        ApplyPlanner.Plan(
            desired with
            {
                Definitions = [.. desired.Definitions.Select(WithOwnName)],
                External = [.. desired.External.Select(name => FindByDockerName(name)?.Name ?? name)],
            },
            ClusterNetworks.GetAll(context.Models),
            context.Node.Pools,
            () => NetworkId.From(Guid.NewGuid())
        );

    /// <summary>
    /// Makes a definition with Docker's name, as an export has, refer to that network. The name alone is not enough,
    /// because it is free for a new network: the two must also get their addresses from the same place.
    /// </summary>
    private NetworkRequest WithOwnName(NetworkRequest definition) =>
        FindByDockerName(definition.Name) is { } existing
        && NetworkSpecReader.Read(definition).Spec is { } spec
        && (
            spec.Subnets.Any(s => existing.Subnets.Any(other => other.Prefix.Overlaps(s.Prefix)))
            || (spec.UsesDhcp && existing.UsesDhcp && spec.Parents.Equals(existing.Parents))
        )
            ? definition with
            {
                Name = existing.Name,
            }
            : definition;

    /// <summary>Finds the network with a generated name that only Docker knows by this name.</summary>
    private NetworkSpec? FindByDockerName(string name) =>
        context.Models.FindNetworksByName(name).IsEmpty
        && NetworkNames.FindByDockerName(name, context.Models) is [var id]
        && context.Models.GetSpec(id) is { } spec
        && DockerOrigin.IsGenerated(spec.Name)
            ? spec
            : null;

    private static string FormatWarning(ApplyStep step, string warning) => $"network {step.Spec.Name}: {warning}";

    private static IEnumerable<ApplyStep> GetChanges(ApplyPlan plan) =>
        plan.Steps.Where(step => step.Action != ApplyAction.None);

    private static INodeCommand ToCommand(ApplyStep step, bool isDryRun = false) =>
        step.Action switch
        {
            ApplyAction.Remove => new RemoveNetworkCommand(step.Network.Value),
            ApplyAction.Create => new CreateNetworkCommand(step.Definition!) { Id = step.Network },
            _ => new UpdateNetworkCommand(step.Network.Value, NetworkChange.ReplaceWith(step.Definition!))
            {
                IsDryRun = isDryRun,
                ExpectedRevision = step.Spec.Revision - 1,
            },
        };

    private IEnumerable<Refusal> CheckRights(ApplyPlan plan) =>
        from step in GetChanges(plan)
        let refusal = ToCommand(step).Authorize(Principal.Current, context.Models)
        where refusal is not null
        select ApplyPlan.ForNetwork(step.Spec.Name, refusal);

    /// <summary>Finds endpoints that would prevent a removal. Hosts without an endpoint feed are missed.</summary>
    private IEnumerable<Refusal> CheckRemovals(ApplyPlan plan)
    {
        var removed = plan.Steps.Where(s => s.Action == ApplyAction.Remove).ToDictionary(s => s.Network);
        if (removed.Count == 0)
            yield break;
        var (catalogue, directory) = (context.Models.Catalogue.Current, context.Models.Directory.Current);
        var local = context.Models.View.Current.Endpoints.Values.Select(e =>
            DirectoryEntry.From(context.Node.Host, e, "")
        );
        var endpoints = directory
            .Hosts.Where(host => host != context.Node.Host)
            .SelectMany(directory.GetEndpoints)
            .Concat(local)
            .Where(e => e.Name != HostEndpoint.Name && removed.ContainsKey(catalogue.GetKey(e.Network)));
        foreach (var group in endpoints.GroupBy(e => catalogue.GetKey(e.Network)))
        {
            var listed = group.Take(MaxListedEndpoints).Select(e => $"{e.DisplayName} on {catalogue.HostName(e.Host)}");
            var more = group.Count() > MaxListedEndpoints ? " and more" : "";
            yield return ApplyPlan.ForNetwork(
                removed[group.Key].Spec.Name,
                new(
                    RefusalCodes.NetworkInUse,
                    $"it cannot be pruned because it has endpoints ({string.Join(", ", listed)}{more}). Remove them, "
                        + "or keep the network."
                )
            );
        }
    }

    /// <summary>Checks each network's parent and subnets on this host, taking earlier steps into account.</summary>
    private async Task<List<Refusal>> CheckHost(ApplyPlan plan)
    {
        var (kernel, view) = (await context.Kernel.GetLinks(), context.Models.View.Current);
        var errors = new List<Refusal>();
        var older = KnownMembers.GetOlderHostRules(context.Models);
        foreach (var step in GetChanges(plan))
        {
            var (action, id, spec) = step;
            if (action == ApplyAction.Remove)
            {
                view = view.With(id, HostNetworkDecider.Initial);
                continue;
            }

            var auto = context.Services.GetAutoParent(spec, context.Node.HostName, context.Node.Fabric, kernel);
            var (parent, refusal) = AttachRules.Check(id, spec, context.Node.HostName, auto, view, kernel);
            if (parent is not null && action == ApplyAction.Create)
            {
                var rules = older is null ? null : older with { View = view };
                spec = rules?.Adapt(id, spec, parent, step.Definition!) ?? spec;
                refusal = await ParentCheck.Run(context.Kernel, parent, spec) ?? rules?.Check(id, spec, parent);
            }

            if (parent is not null && refusal is null)
                view = view.With(id, HostNetworkDecider.Initial).WithAttaching(id, spec, parent);
            else if (action == ApplyAction.Create) // CheckUpdates reports the errors of updates.
                errors.Add(ApplyPlan.ForNetwork(spec.Name, refusal!));
        }

        return errors;
    }

    private async Task<List<Refusal>> CheckUpdates(ApplyPlan plan)
    {
        var errors = new List<Refusal>();
        foreach (var step in plan.Steps.Where(s => s.Action == ApplyAction.Update))
        {
            var reasons = await Run(step, isDryRun: true, warnings: []);
            errors.AddRange(reasons);
            if (reasons.Any(r => r.Code is RefusalCodes.RegistryUnreachable or RefusalCodes.NotReady))
                break; // Every further check would wait for the same timeout.
        }

        return errors;
    }

    /// <returns>The reasons why the steps stopped, or null if all of them succeeded.</returns>
    private async Task<Refused?> Execute(ImmutableArray<ApplyStep> steps, List<string> warnings)
    {
        foreach (var (index, step) in steps.Index())
        {
            var reasons =
                context.Node.Clock.GetElapsedTime(context.Started) < TimeLimit
                    ? await Run(step, isDryRun: false, warnings)
                    : [new(RefusalCodes.NotReady, $"apply stopped at its limit of {TimeLimit.TotalSeconds:F0} s.")];
            if (!reasons.IsEmpty)
                return new(index == 0 ? reasons : [DescribeProgress(steps, index), .. reasons]);
        }

        // Without this wait, an immediate second apply could still find the removed networks.
        var models = context.Models;
        var removed = steps.Where(s => s.Action == ApplyAction.Remove).Select(s => s.Network).ToList();
        await models.WaitUntil(() => !removed.Any(models.Catalogue.Current.Networks.ContainsKey), CatalogueTimeout);
        return null;
    }

    /// <returns>The reasons why the step failed, which are empty if it succeeded.</returns>
    private async Task<ImmutableArray<Refusal>> Run(ApplyStep step, bool isDryRun, List<string> warnings)
    {
        ImmutableArray<Refusal> reasons;
        try
        {
            // The apply waits for the other hosts once, after its last step.
            var command = ToCommand(step, isDryRun);
            var result = command is UpdateNetworkCommand update
                ? await context.NetworkUpdates.Handle(update)
                : await command.Run(context);
            reasons = result.Refused?.Reasons ?? [];
            if (result.Message is NetworkUpdatedReply updated)
                warnings.AddRange(updated.Warnings.Select(warning => FormatWarning(step, warning)));
        }
        catch (Exception e)
        {
            reasons = [Faults.ToRefusal(context.Log, e, Describe(step), isMutating: !isDryRun)];
        }

        return [.. reasons.Select(reason => ApplyPlan.ForNetwork(step.Spec.Name, reason))];
    }

    private static Refusal DescribeProgress(ImmutableArray<ApplyStep> steps, int failed) =>
        new(
            RefusalCodes.ApplyIncomplete,
            $"only {failed} of {steps.Length} changes were applied: "
                + $"{string.Join(", ", steps[..failed].Select(Describe))}. Stopped at: {Describe(steps[failed])}. Fix "
                + "the cause and apply again to continue."
        );

    private static string Describe(ApplyStep step) => $"{step.Action.ToString().ToLowerInvariant()} {step.Spec.Name}";

    private static IEnumerable<Refusal> Truncate(List<Refusal> errors) =>
        errors.Count <= MaxErrors
            ? errors
            : errors
                .Take(MaxErrors - 1)
                .Append(new(RefusalCodes.RequestInvalid, $"there are {errors.Count - MaxErrors + 1} more errors."));
}
