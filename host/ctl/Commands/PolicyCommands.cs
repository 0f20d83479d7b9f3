using System.Globalization;
using System.Text.Json;
using IpvlanActors.Ctl.Yaml;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>policy</c> commands, which manage the rules of closed networks.</summary>
internal static class PolicyCommands
{
    private const string RulesPath = "v1/policy/rules";
    private const string DenialsPath = "v1/policy/denials";
    private const string Selectors = "NETWORK, NETWORK/NAME, NETWORK/LABEL=VALUE, an address, a CIDR prefix or any";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "policy",
            "Manage the rules that allow connections to and from networks with policy=closed",
            "ipvlanctl policy allow shop/web shop/db 5432",
            "ipvlanctl policy denied"
        ).With(Allow(globals), List(globals), Remove(globals), Apply(globals), Denied(globals), Suggest(globals));

    /// <summary>Sends a change, and prints the rules that it added and removed.</summary>
    /// <param name="isQuiet">Whether to print only errors.</param>
    /// <param name="hasNotes">Whether to point out rules without effect, as for a network that does not exist.</param>
    public static Task<int> Send(
        Session session,
        RolloutReport rollout,
        PolicyRequest request,
        bool isQuiet = false,
        bool hasNotes = true
    ) =>
        session.SendAndHandle(
            HttpMethod.Post,
            RulesPath,
            JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.PolicyRequest),
            body =>
            {
                if (!isQuiet)
                    session.Render(body, session.Json, c => c.RuleChanges, (c, page) => Write(c, request.DryRun, page));
                var changes = Session.Read(body, c => c.RuleChanges);
                if (!request.DryRun)
                    rollout.Add(changes.PendingHosts);
                var notes = changes.Added.Select(r => r.Note).Where(n => n.Length > 0);
                foreach (var note in notes.Distinct().Where(_ => hasNotes && !session.Json))
                    session.WriteNote(note);
                return ExitCode.Success;
            }
        );

    private static Verb Allow(GlobalOptions globals) =>
        WithRule(
            new(
                "allow",
                "Allow connections from one selector to another, on all hosts",
                "ipvlanctl policy allow shop/web shop/db 5432",
                "ipvlanctl policy allow any shop/web 80 443",
                "ipvlanctl policy allow shop/tier=front 192.0.2.53 53/udp icmp",
                "ipvlanctl policy allow lan/router --as 10.9.0.0/16"
            ),
            globals,
            "all traffic",
            rule => new(Allow: [rule])
        );

    private static Verb Remove(GlobalOptions globals) =>
        WithRule(
            new Verb(
                "rm",
                "Remove rules, and end the connections that they allowed",
                "ipvlanctl policy rm shop/web shop/db 5432",
                "ipvlanctl policy rm any shop/web"
            ).WithAlias("remove"),
            globals,
            "every rule from FROM to TO",
            rule => new(Remove: [rule])
        );

    private static Verb WithRule(
        Verb verb,
        GlobalOptions globals,
        string defaultPorts,
        Func<RequestedRule, PolicyRequest> toRequest
    )
    {
        var from = Flags.Ref("FROM", $"The source: {Selectors}");
        var to = new Argument<string?>("TO") { Description = "The destination", Arity = ArgumentArity.ZeroOrOne };
        var ports = new Argument<string[]>("PORT")
        {
            Description = $"Such as 443, 53/udp, 8000-8080, icmp or all (default: {defaultPorts})",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var source = Flags.One("--as", "CIDR", "Instead of TO: the addresses from which FROM may send, or any");
        return RolloutReport.Attach(verb.With(from, to, ports, source), globals, (s, rollout) =>
        {
            var (target, list) = (s.Parsed.GetValue(to), s.Parsed.GetValue(ports));
            var error =
                target is null && s.Get(source) is null ? "TO or --as is required"
                : target is not null && LooksLikePort(target)
                    ? $"'{target}' looks like a port, so TO is missing. For a network of that name, use a file."
                : null;
            return error is not null
                ? Task.FromResult(s.ReportError(error, "usage", ExitCode.Usage))
                : Send(s, rollout, toRequest(new(s.Get(from), target, list is [_, ..] ? list : null, s.Get(source))));
        });
    }

    private static bool LooksLikePort(string text) =>
        text.Split('-', '/').All(p => ushort.TryParse(p, out _) || p is "tcp" or "udp" or "sctp" or "icmp" or "all");

    private static Verb List(GlobalOptions globals) =>
        new Verb("ls", "List the rules", "ipvlanctl policy ls")
            .WithAlias("list")
            .WithAction(globals, s => s.Show(RulesPath, c => c.IReadOnlyListRuleDetail, Write));

    private static Verb Apply(GlobalOptions globals)
    {
        var file = Flags.One("--file", "FILE", "A YAML file with an 'allow:' section, or - for standard input");
        file.Aliases.Add("-f");
        file.Required = true;
        var prune = Flags.Switch("--prune", "Remove all rules of the cluster that the file does not list");
        var dryRun = Flags.Switch("--dry-run", "Validate the file and show the changes without making them");
        var verb = new Verb(
            "apply",
            "Add the rules in a file, in one step",
            "ipvlanctl policy apply -f policy.yaml",
            "ipvlanctl policy apply -f policy.yaml --prune --dry-run"
        );
        return RolloutReport.Attach(verb.With(file, prune, dryRun), globals, async (s, rollout) =>
        {
            var (path, errors) = (s.Get(file)!, new List<FileError>());
            var (bytes, unreadable) = await ApplyCommand.ReadFile(path);
            if (bytes is null)
                return s.ReportError($"cannot read {path}: {unreadable}", FileError.Invalid, ExitCode.Refused);
            var root = YamlText.Decode(bytes, errors) is { } text ? YamlLoader.Load(text, errors) : null;
            var rules = root is null ? null : RuleReader.Read(root, errors);
            if (rules is null && errors.Count == 0)
                errors.Add(new(0, "the file has no 'allow:' section. Write 'allow: []' for no rules."));
            return errors.Count > 0
                ? ApplyCommand.Report(s, path, errors)
                : await Send(s, rollout, new(rules, Prune: s.Get(prune), DryRun: s.Get(dryRun)));
        });
    }

    private static Verb Denied(GlobalOptions globals) =>
        new Verb("denied", "List the recent connections that no rule allowed, on all hosts", "ipvlanctl policy denied")
        {
            ProgressText = "reading the hosts' filters",
        }.WithAction(globals, s => s.Show(
                DenialsPath,
                c => c.DenialReport,
                (report, page) =>
                {
                    Write(report, page);
                    WriteGaps(s, report);
                }
            ));

    private static Verb Suggest(GlobalOptions globals)
    {
        var denied = Flags.Switch("--denied", "Also allow the connections that closed networks have denied");
        return new Verb(
            "suggest",
            "Print the rules that would allow the connections recorded by policy=audit",
            "ipvlanctl policy suggest",
            "ipvlanctl policy suggest --denied"
        )
        {
            ProgressText = "reading the hosts' filters",
        }
            .With(denied)
            .WithAction(globals, s => s.SendAndHandle(HttpMethod.Get, DenialsPath, null, body =>
                {
                    var report = Session.Read(body, c => c.DenialReport);
                    List<RequestedRule> rules =
                    [
                        .. report
                            .Denials.Where(d => !d.Allowed && (d.Verdict == "audited" || s.Get(denied)))
                            .OrderBy(d => $"{d.From} {d.To} {d.Port}", StringComparer.Ordinal)
                            .GroupBy(d => (d.From, d.To), d => d.Port)
                            .Select(g => new RequestedRule(g.Key.From, g.Key.To, [.. g.Distinct()])),
                    ];
                    WriteGaps(s, report);
                    if (rules.Count == 0 && report.Denials.Any(d => !d.Allowed))
                        s.WriteNote("nothing was audited. Add '--denied' to include denied connections.");
                    return s.Print(
                        s.Json
                            ? JsonText.Format(
                                JsonSerializer.SerializeToUtf8Bytes(new(rules), ContractJson.Default.PolicyRequest)
                            )
                            : ToYaml(rules)
                    );
                }));
    }

    /// <summary>Quotes the selectors, because an IPv6 address can end in a colon.</summary>
    private static string ToYaml(List<RequestedRule> rules) =>
        rules.Count == 0
            ? "allow: []\n"
            : "allow:\n"
                + string.Concat(
                    rules.Select(r =>
                        $"  - {{from: \"{r.From}\", to: \"{r.To}\", ports: [{string.Join(", ", r.Ports!)}]}}\n"
                    )
                );

    private static void WriteGaps(Session session, DenialReport report)
    {
        foreach (var gap in report.Gaps)
            session.WriteNote($"the result may be incomplete: {gap}");
    }

    private static void Write(RuleChanges changes, bool isDryRun, OutputTarget page)
    {
        foreach (var rule in changes.Added)
            page.Out.WriteLine($"{(isDryRun ? "would allow" : "allowed")} {Table.Sanitize(rule.Rule)}");
        foreach (var rule in changes.Removed)
            page.Out.WriteLine($"{(isDryRun ? "would remove" : "removed")} {Table.Sanitize(rule.Rule)}");
        if (changes.Added.Count + changes.Removed.Count == 0)
            page.Out.WriteLine("the rules are unchanged");
    }

    private static void Write(IReadOnlyList<RuleDetail> rules, OutputTarget page)
    {
        var table = new Table("FROM", "TO", "PORT", "NOTE");
        foreach (var rule in rules)
            table.Add(rule.From, rule.As.Length > 0 ? $"--as {rule.As}" : rule.To, rule.Port, rule.Note);
        table.Write(page);
    }

    private static void Write(DenialReport report, OutputTarget page)
    {
        var table = new Table("FROM", "TO", "PORT", "VERDICT", "PACKETS", "LAST", "SOURCE", "DESTINATION");
        foreach (var d in report.Denials)
        {
            table.Add(
                d.From,
                d.To,
                d.Port,
                d.Allowed ? $"{d.Verdict}, now allowed" : d.Verdict,
                d.Packets.ToString(CultureInfo.InvariantCulture),
                d.Last.UtcDateTime.ToString("u", CultureInfo.InvariantCulture),
                d.Source,
                d.Destination
            );
        }

        table.Write(page);
    }
}
