using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Commands;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Adds and removes policy rules in one step. Replies once the reachable hosts enforce them.
/// </summary>
/// <param name="Remove">The rules to remove. One without ports stands for all rules between its selectors.</param>
public sealed record ChangePolicyCommand(ImmutableArray<RuleRequest> Allow, ImmutableArray<RuleRequest> Remove)
    : ClientCommand<RuleChanges>(CommandQueue.None)
{
    private const int MaxRefusals = 100;

    /// <summary>Whether to remove the project's rules, or else all, that are not in <see cref="Allow"/>.</summary>
    public bool Prunes { get; init; }

    /// <summary>The project whose file lists <see cref="Allow"/>, or null.</summary>
    public string? Project { get; init; }

    public bool IsDryRun { get; init; }

    protected override Result<string>? GetTargetNetwork(IClusterModels models) =>
        new Refusal(
            RefusalCodes.Forbidden,
            "a rule can open any network, so a caller that may change only some networks cannot change rules. Use a "
                + "token or certificate without that restriction."
        );

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("project", Project)) ?? CheckRequest();

    /// <summary>Limits each list separately, so that one request can replace all rules.</summary>
    private Refusal? CheckRequest() =>
        Math.Max(Allow.Sum(r => r.Count), Remove.Sum(r => r.Count)) is var count and > RuleSet.MaxRules
            ? new(
                RefusalCodes.RuleInvalid,
                $"the request adds or removes {count} rules, but the limit is {RuleSet.MaxRules}. Combine rules with "
                    + "labels, prefixes or port ranges."
            )
        : Project is null ? null
        : DesiredNetworks.CheckProject(Project);

    public override async Task<Result<RuleChanges>> Handle(CommandContext context)
    {
        var (models, refusals) = (context.Models, new List<Refusal>());
        var add = Allow.SelectMany(r => r.Read(refusals)).Select(r => r.Text).Distinct().ToImmutableArray();
        foreach (var request in Remove)
            request.Read(refusals, isRemoval: true);
        if (refusals.Count == 0 && await context.CatchUp() is { } outdated)
            return outdated;
        var current = models.Catalogue.Current.Policy;
        var remove = Remove.IsEmpty ? [] : FindRemovedRules(current, refusals);
        if (refusals.Count > 0)
            return new Refused([.. refusals.Distinct().Take(MaxRefusals)]);
        var change = new ChangePolicy(context.Now(), add, remove, Prunes && Project is null);
        if (Project is not null)
            change = PolicyRules.ForProject(change, current, Project, Prunes);
        if (IsDryRun && PolicyRules.CheckSize(change, current) is { } tooLarge)
            return tooLarge;
        if (!IsDryRun && await Apply(change, context) is { } refused)
            return refused;
        var removed = (change.Prunes ? current.Rules : change.Remove.AsEnumerable()).Except(add).ToList();
        var notes = new RuleNotes(new(models.Policy.GetInput()), areNew: true);
        return new RuleChanges(
            [.. RuleListBuilder.Describe(add.Where(r => !current.Rules.Contains(r)), notes)],
            [.. RuleListBuilder.Describe(removed, null)]
        )
        {
            Kept = Prunes ? current.Rules.Except(add).Count - removed.Count : 0,
            PendingHosts = IsDryRun ? [] : await context.WaitForHosts(ConfigurationPart.Rules),
        };
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ChangePolicy,
            request => new ChangePolicyCommand(
                [.. request.ChangePolicy.Allow.Select(FromProto)],
                [.. request.ChangePolicy.Remove.Select(FromProto)]
            )
            {
                Prunes = request.ChangePolicy.Prune,
            },
            changes =>
                new()
                {
                    PolicyChanged = new()
                    {
                        Added = changes.Added.Count,
                        Removed = changes.Removed.Count,
                        PendingHosts = { ClientReplies.ToProto(changes.PendingHosts) },
                    },
                }
        );

    private static RuleRequest FromProto(Wire.PolicyRule rule) =>
        new(rule.From, rule.To, [.. rule.Ports]) { As = rule.As };

    private static async Task<Refused?> Apply(ChangePolicy change, CommandContext context)
    {
        var (changed, models) = (await context.AskRegistry(new ChangePolicyRequest(change)), context.Models);
        if (changed.Refused is { } refused)
            return refused;
        if (!await context.WaitForCatalogue(changed.Value.Version))
        {
            const string Text =
                "the registry recorded the change, but this host has not received it yet. Check with "
                + "'ipvlanctl policy ls'.";
            return new(new Refusal(RefusalCodes.NotReady, Text));
        }

        return await context.Services.Steps.Sync() is { } fault
            ? new(
                new Refusal(
                    RefusalCodes.KernelRefused,
                    $"the registry recorded the change, but this host failed to apply it: {fault.Text.TrimEnd('.')}. "
                        + "It retries automatically. See 'ipvlanctl status'."
                )
            )
            : null;
    }

    /// <summary>
    /// Refuses a rule that does not exist, because a typo would otherwise leave a connection allowed.
    /// </summary>
    private ImmutableArray<string> FindRemovedRules(RuleSet current, List<Refusal> refusals)
    {
        var requested = Remove.SelectMany(r => r.Read(refusals, isRemoval: true), (r, rule) => (rule, r.Ports.IsEmpty));
        var found = new List<string>();
        foreach (var (rule, hasNoPorts) in requested.Distinct())
        {
            var similar = current
                .Rules.FindByPrefix($"{rule.From} {rule.To} ")
                .Select(AllowRule.Parse)
                .OfType<AllowRule>()
                .Where(r => r.Ports.HasValue == rule.Ports.HasValue);
            if (hasNoPorts ? similar.Any() : current.Rules.Contains(rule.Text))
            {
                found.AddRange(hasNoPorts ? similar.Select(r => r.Text) : [rule.Text]);
                continue;
            }

            var hint = !similar.Any()
                ? ""
                : $" There are rules for {string.Join(", ", similar.Take(10).Select(r => r.Ports))}.";
            var problem =
                hasNoPorts && rule.Ports is not null
                    ? $"there is no rule from {rule.From} to {rule.To}"
                    : $"rule '{rule}' does not exist";
            refusals.Add(new(RefusalCodes.RuleUnknown, $"{problem}.{hint} List all with 'ipvlanctl policy ls'."));
        }

        return [.. found.Distinct()];
    }
}

/// <summary>Lists the policy rules as this host knows them.</summary>
/// <param name="Offset">The number of rules to skip.</param>
public sealed record ListRulesCommand(int Offset = 0) : ReaderCommand<RuleListing>(CommandQueue.None)
{
    /// <summary>Leaves room in a client's message for the last rule.</summary>
    private const int PageBytes = 48_000;

    public override Refusal? CheckLimits() => null;

    public override Task<Result<RuleListing>> Handle(CommandContext context) =>
        Task.FromResult<Result<RuleListing>>(List(context.Models, Offset));

    public static RuleListing List(ReadModels models, int offset = 0)
    {
        var input = models.Policy.GetInput();
        return new(
            input.Rules.Rules.Revision,
            [.. RuleListBuilder.Describe(input.Rules.Rules.Rules, new(new(input))).Skip(offset)]
        );
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ListRules,
            request => new ListRulesCommand(request.ListRules.Offset),
            ToProto
        );

    private static Wire.Reply ToProto(RuleListing listing)
    {
        var (page, bytes) = (new Wire.RulePage { Revision = listing.Revision }, 0);
        foreach (var rule in listing.Rules.TakeWhile(_ => bytes < PageBytes))
        {
            page.Rules.Add(ClientMapper.ToProto(rule));
            bytes += page.Rules[^1].CalculateSize() + 3;
        }

        page.More = page.Rules.Count < listing.Rules.Length;
        return new() { Rules = page };
    }
}

public sealed record RuleListing(long Revision, ImmutableArray<RuleDetail> Rules);
