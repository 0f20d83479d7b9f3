using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Policy;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>Serves /v1/policy: the rules of network policy, and the connections that they do not allow.</summary>
internal static class PolicyApi
{
    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapGet("/v1/policy/rules", (HttpContext http) =>
                Paging.List(
                    http,
                    ListRulesCommand.List(node.Context.ReadModels).Rules,
                    r => r.Rule,
                    all => all,
                    r => r,
                    ContractJson.Default.RuleDetail
                )
            )
            .WithList<RuleDetail>("List the policy rules, keyed by rule");
        app.MapPost("/v1/policy/rules", (PolicyRequest r) => Change(node, r))
            .WithCommand<ChangePolicyCommand>("Add and remove policy rules in one step", typeof(RuleChanges));
        app.MapGet("/v1/policy/denials", () => node.Send(new ListDenialsCommand()).ToJson())
            .WithCommand<ListDenialsCommand>(
                "List the recent connections that no rule allowed, on all hosts",
                typeof(DenialReport)
            );
    }

    private static async Task<IResult> Change(Node node, PolicyRequest request)
    {
        // An empty list is more likely a mistake than a wish to allow everything.
        if ((request.Allow ?? []).Concat(request.Remove ?? []).Any(r => r is null or { Ports.Count: 0 }))
        {
            return Problems.From(
                RefusalCodes.RuleInvalid,
                "a rule is null or has an empty list of ports. Name the ports, or omit the list to match all traffic."
            );
        }

        var command = new ChangePolicyCommand(Read(request.Allow), Read(request.Remove))
        {
            Prunes = request.Prune,
            Project = request.Complete ? null : request.Project,
            IsDryRun = request.DryRun,
        };
        return await node.Send(command).ToJson();
    }

    private static ImmutableArray<RuleRequest> Read(IReadOnlyList<RequestedRule>? rules) =>
        [
            .. (rules ?? []).Select(r => new RuleRequest(
                r.From ?? "",
                r.To ?? "",
                NetworkApi.ValidateList(r.Ports ?? [], "ports")
            )
            {
                As = r.As ?? "",
            }),
        ];
}
