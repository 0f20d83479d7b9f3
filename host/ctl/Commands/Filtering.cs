using System.CommandLine;
using System.CommandLine.Completions;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Output;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The --filter option, with completion. It is validated before the node is contacted.</summary>
internal static class Filtering
{
    /// <param name="type">The type of the filtered rows.</param>
    /// <param name="words">Returns a field's allowed values if they form a fixed set.</param>
    public static Option<string[]> Option(
        Func<JsonTypeInfo> type,
        Func<string, IReadOnlyList<string>> words,
        params string[] aliases
    )
    {
        var option = new Option<string[]>("--filter", aliases)
        {
            HelpName = "key=value",
            Description = "Filter by field value. All keys must match; repeat a key to match any of several values",
        };
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens)
            {
                if (Filter.Wrong(token.Value, type(), words) is { } wrong)
                    result.AddError($"--filter: {wrong}");
            }
        });
        option.CompletionSources.Add(context =>
            Flags.IsBehindFlag(context) ? Beginnings(type(), words).Select(b => new CompletionItem(b)) : []
        );
        return option;
    }

    private static IEnumerable<string> Beginnings(JsonTypeInfo type, Func<string, IReadOnlyList<string>> words) =>
        type.Properties.SelectMany(p =>
            words(p.Name) is { Count: > 0 } known ? known.Select(w => $"{Filter.Key(p)}={w}") : [$"{Filter.Key(p)}="]
        );
}
