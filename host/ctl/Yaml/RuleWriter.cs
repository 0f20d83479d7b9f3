using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Writes rules in the form that <see cref="RuleReader"/> reads.</summary>
internal static class RuleWriter
{
    /// <summary>Combines the ports of each pair of selectors, and keeps the order of the pairs.</summary>
    /// <remarks>
    /// A whole protocol gets an entry of its own, because an entry that also has one of its ports is refused.
    /// </remarks>
    public static List<RequestedRule> Combine(IEnumerable<RuleDetail> rules) =>
        [
            .. rules
                .GroupBy(r => (r.From, r.To, r.As, IsWhole: PortRange.Parse(r.Port)?.IsEveryPort), r => r.Port)
                .Select(g =>
                    g.Key.As.Length > 0
                        ? new RequestedRule(g.Key.From, As: g.Key.As)
                        : new(g.Key.From, g.Key.To, [.. g.Distinct().OrderBy(PortRange.Parse)])
                ),
        ];

    /// <param name="getComments">Returns the lines to write above a rule.</param>
    public static string Write(List<RequestedRule> rules, Func<RequestedRule, IEnumerable<string>>? getComments = null)
    {
        var text = new StringBuilder(rules.Count == 0 ? "allow: []\n" : "allow:\n");
        foreach (var rule in rules)
        {
            foreach (var comment in getComments?.Invoke(rule) ?? [])
                text.Append("  ").Append(ToComment(comment));
            text.Append("  - ").Append(Format(rule)).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>Writes all rules of a cluster, so that pruning with the file removes those of any project.</summary>
    public static string WriteComplete(List<RequestedRule> rules) =>
        $"{ComposeDocument.CompleteKey}: true  # --prune removes every other rule of the cluster\n{Write(rules)}";

    /// <summary>Omits absent fields, so that the text is both a valid file and a valid request.</summary>
    public static string WriteJson(List<RequestedRule> rules, bool isComplete = false)
    {
        var options = new JsonSerializerOptions(ContractJson.Default.Options)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        };
        return JsonText.Format(
            JsonSerializer.SerializeToUtf8Bytes(
                new(rules, Complete: isComplete),
                new ContractJson(options).PolicyRequest
            )
        );
    }

    public static string ToComment(string text) => $"# {Table.Sanitize(text)}\n";

    /// <summary>Quotes the selectors, because an IPv6 address can end in a colon.</summary>
    private static string Format(RequestedRule rule) =>
        rule.As is null
            ? $"{{from: \"{rule.From}\", to: \"{rule.To}\", ports: [{string.Join(", ", rule.Ports!)}]}}"
            : $"{{from: \"{rule.From}\", as: \"{rule.As}\"}}";
}
