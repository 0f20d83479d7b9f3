using System.CommandLine;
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
    public static Option<string?> One(string name, string help, string description)
    {
        var option = new Option<string?>(name) { HelpName = help, Description = description };
        option.Validators.Add(result => RefuseBlank(result, t => [t]));
        return option;
    }

    public static Option<string?> Among(string name, string description, params string[] values)
    {
        var option = Offering(name, string.Join('|', values), description, values);
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && !values.Contains(t.Value)))
                result.AddError($"{Spelled(result)}: '{token.Value}' must be one of {string.Join(", ", values)}");
        });
        return option;
    }

    /// <summary>Creates an option that takes a number of bits in tc syntax.</summary>
    public static Option<string?> Bits(string name, string help, string description)
    {
        var option = One(name, help, description);
        option.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(t => t.Value.Length > 0 && !BitCount.TryParse(t.Value, out _)))
            {
                result.AddError(
                    $"{Spelled(result)}: invalid bit count '{token.Value}'. Examples: 100mbit, 2.5gbit, 64000"
                );
            }
        });
        return option;
    }

    /// <returns>The number of bits, or 0 if the option was omitted.</returns>
    public static long Bits(string? typed) => typed is not null && BitCount.TryParse(typed, out var bits) ? bits : 0;

    /// <summary>Creates an option that completes the given values but also accepts others.</summary>
    public static Option<string?> Offering(string name, string help, string description, params string[] values)
    {
        var option = One(name, help, description);
        option.CompletionSources.Clear();
        option.CompletionSources.Add(values);
        return option;
    }

    /// <summary>Creates a repeatable option that also accepts comma-separated values.</summary>
    public static Option<string[]> List(string name, string help, string description)
    {
        var option = new Option<string[]>(name) { HelpName = help, Description = description };
        option.Validators.Add(result => RefuseBlank(result, t => t.Split(',')));
        return option;
    }

    /// <summary>Creates a repeatable key=value option.</summary>
    /// <param name="bare">Whether a key alone is accepted with an empty value, as for Docker labels.</param>
    public static Option<string[]> Pairs(string[] names, string help, string description, bool bare = false)
    {
        var option = new Option<string[]>(names[0], names[1..]) { HelpName = help, Description = description };
        option.Validators.Add(result => RefuseBadPairs(result, help, bare));
        return option;
    }

    public static Option<bool> Switch(string name, string description, bool byDefault = false, params string[] aliases)
    {
        var option = new Option<bool>(name, aliases) { Description = description };
        if (byDefault)
            option.DefaultValueFactory = _ => true;
        return option;
    }

    /// <summary>Creates an argument for a name or ID that becomes part of a URL path.</summary>
    public static Argument<string> Ref(string name, string description) =>
        Checked(new Argument<string>(name) { Description = description });

    public static Argument<string[]> Refs(string name, string description) =>
        Checked(new Argument<string[]>(name) { Description = description, Arity = ArgumentArity.OneOrMore });

    public static IReadOnlyList<string> Parts(string[]? values) =>
        [.. (values ?? []).SelectMany(v => v.Split(',')).Select(v => v.Trim())];

    public static IReadOnlyDictionary<string, string> Pairs(string[]? values) =>
        (values ?? [])
            .Select(Pair)
            .DistinctBy(p => p.Key)
            .ToDictionary(p => p.Key, p => p.Value, StringComparer.Ordinal);

    private static (string Key, string Value) Pair(string text)
    {
        var at = text.IndexOf('=', StringComparison.Ordinal);
        return at < 0 ? (text, "") : (text[..at], text[(at + 1)..]);
    }

    private static void RefuseBlank(OptionResult result, Func<string, string[]> parts)
    {
        if (result.Tokens.SelectMany(t => parts(t.Value)).Any(string.IsNullOrWhiteSpace))
            result.AddError($"{Spelled(result)}: the value must not be empty");
    }

    private static void RefuseBadPairs(OptionResult result, string help, bool bare)
    {
        foreach (var token in result.Tokens)
        {
            if (Pair(token.Value).Key.Length == 0 || (!bare && !token.Value.Contains('=', StringComparison.Ordinal)))
                result.AddError($"{Spelled(result)}: '{token.Value}' must have the form {help}");
        }

        var twice = result.Tokens.Select(t => Pair(t.Value)).Distinct().GroupBy(p => p.Key).Where(g => g.Count() > 1);
        foreach (var group in twice)
            result.AddError($"{Spelled(result)}: '{group.Key}' is specified twice with different values");
    }

    /// <summary>
    /// Returns whether the cursor directly follows a flag. System.CommandLine would otherwise also offer values after
    /// <c>-o mtu=1400</c>, as if the flag took several.
    /// </summary>
    public static bool IsBehindFlag(CompletionContext context)
    {
        var before = context.ParseResult.Tokens.SkipLast(context.WordToComplete.Length > 0 ? 1 : 0);
        return before.LastOrDefault() is { Type: TokenType.Option };
    }

    private static string Spelled(OptionResult result) => result.IdentifierToken?.Value ?? result.Option.Name;

    /// <summary>Rejects blank values and dot segments. DELETE /v1/networks/.. would become DELETE /v1.</summary>
    private static TArgument Checked<TArgument>(TArgument argument)
        where TArgument : Argument
    {
        argument.Validators.Add(result =>
        {
            foreach (var word in result.Tokens.Select(t => t.Value))
            {
                if (string.IsNullOrWhiteSpace(word))
                {
                    result.AddError(
                        $"{argument.Name}: must not be blank. Check for an unset shell variable or a space after a "
                            + "trailing backslash"
                    );
                }
                else if (word is "." or "..")
                {
                    result.AddError($"{argument.Name}: '{word}' is not a valid name or ID");
                }
            }
        });
        return argument;
    }
}
