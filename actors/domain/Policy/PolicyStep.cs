using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Domain.Policy;

/// <summary>Adds the verdict of network policy to a trace.</summary>
public static class PolicyStep
{
    /// <summary>Returns the report unchanged if no policy applies to the connection.</summary>
    /// <param name="port">The TCP port that was tested, or 0 for ping.</param>
    /// <param name="hostAddresses">The addresses of the source's host.</param>
    public static TraceReport AddTo(
        TraceReport report,
        PolicyCompiler policy,
        TraceSelection selection,
        ushort port,
        IEnumerable<Ip> hostAddresses
    )
    {
        var source = new FlowEnd(selection.SourceAddress, selection.Source);
        var target = new FlowEnd(selection.TargetAddress, selection.Target);
        var traffic = PortRange.Of(port == 0 ? PortRange.Icmp : PortRange.Tcp, port);
        var finding = policy.Explain(source, target, traffic);
        if (!finding.IsRestricted)
            return report;
        var needed = new AllowRule(policy.Suggest(source), policy.Suggest(target), traffic);
        var verdict = Describe(finding, needed, finding.IsInbound ? report.Target : report.Source);
        if (!verdict.IsBroken && IsHostDenied())
        {
            verdict = Verdict.Broken(
                $"{report.Source.Host} masquerades the connection, and no rule allows {traffic} from that host to "
                    + needed.To,
                $"Run 'ipvlanctl policy allow ADDRESS {needed.To} {traffic}' with the address of {report.Source.Host}."
            );
        }

        // The probes of a denied connection fail, which is a consequence and not a finding. So is the silence of ping.
        var isPingDenied = IsPingDenied(policy, selection);
        var steps = report.Steps.Select(step =>
            step.Name == StepNames.Link || step.Status == StepStatus.Ok ? step
            : verdict.IsBroken ? Verdict.Skipped($"depends on the step {StepNames.Policy}").ToStep(step.Name)
            : step.Status == StepStatus.Skipped ? step
            : isPingDenied && step is { Name: StepNames.NextHop, Status: StepStatus.Unverified }
                ? Verdict.Skipped("observing this hop requires a rule for icmp").ToStep(step.Name)
            : isPingDenied && step.Name == StepNames.Mtu
                ? Verdict
                    .Unverified(
                        "measuring the MTU requires a rule for icmp",
                        $"Run 'ipvlanctl policy allow {needed.From} {needed.To} icmp', and trace again."
                    )
                    .ToStep(step.Name)
            : step
        );
        return report with { Steps = steps.ToImmutableArray().Insert(1, verdict.ToStep(StepNames.Policy)) };

        // The target's host sees only the masqueraded address. A probe that passed had one that is allowed.
        bool IsHostDenied() =>
            report is { Source.State.IsTranslated: true, FirstBroken: not null }
            && selection.Target is { } remote
            && remote.Host != selection.Source.Host
            && hostAddresses
                .Where(address => address.Family == target.Address.Family)
                .Select(address => policy.Explain(new(address, null), target, traffic).Verdict)
                .Distinct()
                .ToList()
                is [FilterVerdict.Deny];
    }

    public static bool IsPingDenied(PolicyCompiler policy, TraceSelection selection) =>
        policy
            .Explain(
                new(selection.SourceAddress, selection.Source),
                new(selection.TargetAddress, selection.Target),
                PortRange.Whole(PortRange.Icmp)
            )
            .Verdict == FilterVerdict.Deny;

    private static Verdict Describe(PolicyFinding finding, AllowRule needed, TraceEnd end)
    {
        var traffic = $"{needed.Ports} from {needed.From} to {needed.To}";
        var fix = $"Run 'ipvlanctl policy allow {needed}'.";
        var policies = string.Join(", ", finding.Policies ?? []);
        return finding switch
        {
            { Verdict: FilterVerdict.Allow, Rule: { } rule } => Verdict.Ok($"allowed by the rule {rule}"),
            { Verdict: FilterVerdict.Allow, Policies: null or { IsEmpty: true } } => Verdict.Ok(
                $"{needed.From} is the container's own host"
            ),
            { Verdict: FilterVerdict.Allow } => Verdict.Ok($"allowed by NetworkPolicy {policies}"),
            { Verdict: FilterVerdict.Audit } => new(
                StepStatus.Ok,
                $"no rule allows {traffic}, so it passes only while the network has policy=audit",
                fix
            ),
            { Policies.IsEmpty: true } => Verdict.Broken(
                $"{end.Name} is isolated until ipvland has read it from the Kubernetes API",
                $"Run 'ipvlanctl status' on {end.Host}."
            ),
            { Policies: not null } => Verdict.Broken(
                $"NetworkPolicy {policies} isolates {end.Name} and does not allow {traffic}",
                $"Add an {(finding.IsInbound ? "ingress" : "egress")} rule to a NetworkPolicy that selects {end.Name}."
            ),
            _ => Verdict.Broken($"no rule allows {traffic}", fix),
        };
    }
}
