using System.CommandLine.Completions;
using System.CommandLine.Parsing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Ctl.Line;

/// <summary>
/// Builds Docker-style options and arguments. Only syntax is checked here, and the node validates addresses, modes and
/// names. Blank values are rejected because they usually come from an unset shell variable.
/// </summary>
internal static class Flags
{
    public static Option<string?> One(string name, string helpName, string description) =>
        RejectBlank(new(name) { HelpName = helpName, Description = description });

    public static Option<string?> RejectBlank(Option<string?> option)
    {
        option.Validators.Add(result => ValidateNotBlank(result, t => [t]));
        return option;
    }

    public static Option<string?> Choice(string name, string description, params string[] values)
    {
        var option = WithSuggestions(name, string.Join('|', values), description, values);
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && !values.Contains(t.Value)))
                result.AddError($"{GetFlagName(result)}: '{token.Value}' must be one of {string.Join(", ", values)}");
        });
        return option;
    }

    /// <summary>Creates an option that takes a number of bits in tc syntax.</summary>
    public static Option<string?> Bits(string name, string helpName, string description)
    {
        var option = One(name, helpName, description);
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && !BitCount.TryParse(t.Value, out _)))
            {
                result.AddError(
                    $"{GetFlagName(result)}: invalid bit count '{token.Value}'. Examples: 100mbit, 2.5gbit, 64000"
                );
            }
        });
        return option;
    }

    /// <returns>The number of bits, or 0 if the option was omitted.</returns>
    public static long Bits(string? input) => input is not null && BitCount.TryParse(input, out var bits) ? bits : 0;

    /// <summary>Creates an option that completes the given values but also accepts others.</summary>
    public static Option<string?> WithSuggestions(
        string name,
        string helpName,
        string description,
        params string[] values
    )
    {
        var option = One(name, helpName, description);
        option.CompletionSources.Clear();
        option.CompletionSources.Add(values);
        return option;
    }

    /// <summary>Creates a repeatable option that also accepts comma-separated values.</summary>
    public static Option<string[]> List(string name, string helpName, string description)
    {
        var option = new Option<string[]>(name) { HelpName = helpName, Description = description };
        option.Validators.Add(result => ValidateNotBlank(result, t => t.Split(',')));
        return option;
    }

    /// <summary>Creates a repeatable key=value option.</summary>
    /// <param name="allowKeyOnly">Whether a key alone is accepted with an empty value, as for Docker labels.</param>
    public static Option<string[]> Pairs(string[] names, string helpName, string description, bool allowKeyOnly = false)
    {
        var option = new Option<string[]>(names[0], names[1..]) { HelpName = helpName, Description = description };
        option.Validators.Add(result => ValidatePairs(result, helpName, allowKeyOnly));
        return option;
    }

    public static Option<bool> Switch(
        string name,
        string description,
        bool defaultValue = false,
        params string[] aliases
    )
    {
        var option = new Option<bool>(name, aliases) { Description = description };
        if (defaultValue)
            option.DefaultValueFactory = _ => true;
        return option;
    }

    /// <summary>Creates an argument for a name or ID that becomes part of a URL path.</summary>
    public static Argument<string> Ref(string name, string description) =>
        AddNameValidator(new Argument<string>(name) { Description = description });

    public static Argument<string[]> Refs(string name, string description) =>
        AddNameValidator(new Argument<string[]>(name) { Description = description, Arity = ArgumentArity.OneOrMore });

    public static IReadOnlyList<string> SplitValues(string[]? values) =>
        [.. (values ?? []).SelectMany(v => v.Split(',')).Select(v => v.Trim())];

    public static IReadOnlyDictionary<string, string> Pairs(string[]? values) =>
        (values ?? [])
            .Select(ParsePair)
            .DistinctBy(p => p.Key)
            .ToDictionary(p => p.Key, p => p.Value, StringComparer.Ordinal);

    private static (string Key, string Value) ParsePair(string text)
    {
        var index = text.IndexOf('=', StringComparison.Ordinal);
        return index < 0 ? (text, "") : (text[..index], text[(index + 1)..]);
    }

    private static void ValidateNotBlank(OptionResult result, Func<string, string[]> parts)
    {
        if (result.Tokens.SelectMany(t => parts(t.Value)).Any(string.IsNullOrWhiteSpace))
            result.AddError($"{GetFlagName(result)}: the value must not be empty");
    }

    private static void ValidatePairs(OptionResult result, string helpName, bool allowKeyOnly)
    {
        foreach (var token in result.Tokens)
        {
            if (
                ParsePair(token.Value).Key.Length == 0
                || (!allowKeyOnly && !token.Value.Contains('=', StringComparison.Ordinal))
            )
            {
                result.AddError($"{GetFlagName(result)}: '{token.Value}' must have the form {helpName}");
            }
        }

        var duplicates = result
            .Tokens.Select(t => ParsePair(t.Value))
            .Distinct()
            .GroupBy(p => p.Key)
            .Where(g => g.Count() > 1);
        foreach (var group in duplicates)
            result.AddError($"{GetFlagName(result)}: '{group.Key}' is specified twice with different values");
    }

    /// <summary>
    /// Returns whether the cursor directly follows a flag. System.CommandLine would otherwise also offer values after
    /// <c>-o mtu=1400</c>, as if the flag took several.
    /// </summary>
    public static bool IsAfterFlag(CompletionContext context)
    {
        var before = context.ParseResult.Tokens.SkipLast(context.WordToComplete.Length > 0 ? 1 : 0);
        return before.LastOrDefault() is { Type: TokenType.Option };
    }

    private static string GetFlagName(OptionResult result) => result.IdentifierToken?.Value ?? result.Option.Name;

    /// <summary>Rejects blank values and dot segments. DELETE /v1/networks/.. would become DELETE /v1.</summary>
    private static TArgument AddNameValidator<TArgument>(TArgument argument)
        where TArgument : Argument
    {
        argument.Validators.Add(result =>
        {
            foreach (var value in result.Tokens.Select(t => t.Value))
            {
                if (string.IsNullOrWhiteSpace(value))
                {
                    result.AddError(
                        $"{argument.Name}: must not be blank. Check for an unset shell variable or a space after a "
                            + "trailing backslash"
                    );
                }
                else if (value is "." or "..")
                {
                    result.AddError($"{argument.Name}: '{value}' is not a valid name or ID");
                }
            }
        });
        return argument;
    }
}
