using System.CommandLine.Completions;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The --filter option, with completion. It is validated before the node is contacted.</summary>
internal static class FilterOptionFactory
{
    /// <param name="type">The type of the filtered rows.</param>
    /// <param name="getAllowedValues">Returns a field's allowed values if they form a fixed set.</param>
    public static Option<string[]> Create(
        Func<JsonTypeInfo> type,
        Func<string, IReadOnlyList<string>> getAllowedValues,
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
                if (Filter.Validate(token.Value, type(), getAllowedValues) is { } error)
                    result.AddError($"--filter: {error}");
            }
        });
        option.CompletionSources.Add(context =>
            Flags.IsAfterFlag(context)
                ? GetCompletions(type(), getAllowedValues).Select(b => new CompletionItem(b))
                : []
        );
        return option;
    }

    private static IEnumerable<string> GetCompletions(
        JsonTypeInfo type,
        Func<string, IReadOnlyList<string>> getAllowedValues
    ) =>
        type.Properties.SelectMany(p =>
            getAllowedValues(p.Name) is { Count: > 0 } known
                ? known.Select(w => $"{Filter.Key(p)}={w}")
                : [$"{Filter.Key(p)}="]
        );
}
