using System.Text.Json;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>policy</c> commands, which manage the rules of closed networks.</summary>
internal static class PolicyCommands
{
    public const string RulesPath = "v1/policy/rules";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "policy",
            "Manage the rules that allow connections to and from networks with policy=closed",
            "ipvlanctl policy allow shop/web shop/db 5432",
            "ipvlanctl policy denied"
        ).With(
            Allow(globals),
            PolicyListCommands.List(globals),
            Remove(globals),
            Apply(globals),
            PolicyListCommands.Export(globals),
            PolicyDenialCommands.Denied(globals),
            PolicyDenialCommands.Suggest(globals)
        );

    /// <summary>Sends a change, and prints the rules that it added and removed.</summary>
    /// <param name="isQuiet">Whether to print only errors.</param>
    /// <param name="isObsolete">Selects the notes to omit, because the caller is about to resolve them.</param>
    public static Task<int> Send(
        Session session,
        RolloutReport rollout,
        PolicyRequest request,
        bool isQuiet = false,
        Predicate<string>? isObsolete = null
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
                    rollout.Add(changes.PendingHosts, withdraws: request.Prune || request.Remove is [_, ..]);

                // The JSON output, if it is printed, includes the notes.
                if (session.Json && !isQuiet)
                    return ExitCode.Success;
                var notes = changes.Added.SelectMany(r => r.Notes).Distinct();
                foreach (var note in notes.Where(n => isObsolete?.Invoke(n) != true))
                    session.WriteNote(note);
                if (changes.Kept > 0)
                {
                    session.WriteNote(
                        $"--prune keeps {changes.Kept} unlisted {(changes.Kept == 1 ? "rule" : "rules")} from outside "
                            + $"project {request.Project}. Use 'ipvlanctl policy rm' to remove such rules."
                    );
                }

                return ExitCode.Success;
            }
        );

    private static Verb Allow(GlobalOptions globals) =>
        WithRule(
            new(
                "allow",
                "Allow connections from one selector to another, on all hosts",
                "ipvlanctl policy allow shop/web shop/db 5432",
                "ipvlanctl policy allow any@outside shop/web 80 443",
                "ipvlanctl policy allow shop any@internet 443",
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
                "ipvlanctl policy rm any@outside shop/web"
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
        var from = Flags.Ref("FROM", $"The source: {Selector.Forms}");
        var to = new Argument<string?>("TO") { Description = "The destination", Arity = ArgumentArity.ZeroOrOne };
        var ports = new Argument<string[]>("PORT")
        {
            Description = $"Such as 443, 53/udp, 8000-8080, icmp, vrrp, proto/4 or all (default: {defaultPorts})",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var source = Flags.One("--as", "CIDR", "Instead of TO: the addresses from which FROM may send, or any");
        return RolloutReport.Attach(verb.With(from, to, ports, source), globals, (s, rollout) =>
        {
            var target = s.Parsed.GetValue(to);
            var list = s.Parsed.GetValue(ports);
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
        text.Split('-', '/', ',')
            .All(p => ushort.TryParse(p, out _) || p is "tcp" or "udp" or "sctp" or "icmp" or "all");

    private static Verb Apply(GlobalOptions globals)
    {
        var file = Flags.One("--file", "FILE", "A YAML file with an 'allow:' section, or - for standard input");
        file.Aliases.Add("-f");
        file.Required = true;
        var prune = Flags.Switch(
            "--prune",
            "Remove the rules of the file's project that it no longer lists, or all others if it is a complete export"
        );
        var dryRun = Flags.Switch("--dry-run", "Validate the file and show the changes without making them");
        var verb = new Verb(
            "apply",
            "Add the rules in a file in one step, and then the policy and encryption of its existing networks",
            "ipvlanctl policy apply -f policy.yaml",
            "ipvlanctl policy apply -f policy.yaml --prune --dry-run"
        );
        return RolloutReport.Attach(verb.With(file, prune, dryRun), globals, async (s, rollout) =>
        {
            var (path, errors) = (s.Get(file)!, new List<FileError>());
            var (bytes, unreadable) = await ApplyCommand.ReadFile(path);
            if (bytes is null)
                return s.ReportError($"cannot read {path}: {unreadable}", FileError.Invalid, ExitCode.Refused);
            var document = ComposeDocument.Read(bytes, errors, readsOnlyRules: true);
            var rules = document?.Rules;
            if (rules is null && errors.Count == 0)
                errors.Add(new(0, "the file has no 'allow:' section. Write 'allow: []' for no rules."));
            if (errors.Count == 0 && document!.Fields.ContainsKey("include"))
                s.WriteNote("the files under 'include' are not read. Apply their rules separately.");
            if (errors.Count > 0)
                return ApplyCommand.Report(s, path, errors);
            foreach (var note in document!.Notes)
                s.WriteNote(note);
            var prunes = s.Get(prune) && (document.IsComplete || document.Project is not null);
            if (s.Get(prune) && !prunes)
            {
                s.WriteNote(
                    "--prune removes nothing, because the file names no project. Add a top-level 'name' of letters and "
                        + $"digits, or '{ComposeDocument.CompleteKey}: true' if it lists all rules of the cluster."
                );
            }

            // The rules come first, so that closing a network interrupts no connection that they allow.
            var gaps = document.Fields.ContainsKey("networks")
                ? await FileProtection.Find(s, NetworkFile.Read(bytes))
                : [];
            var request = new PolicyRequest(rules, Prune: prunes, DryRun: s.Get(dryRun), Project: document.Project);
            var code = await Send(s, rollout, request, isObsolete: note =>
                gaps.Exists(gap => note.StartsWith($"network {gap.Network} is open", StringComparison.Ordinal))
            );
            foreach (var gap in gaps.TakeWhile(_ => code == ExitCode.Success))
                code = await gap.Apply(s, rollout, request.DryRun);
            return code;
        });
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
}
