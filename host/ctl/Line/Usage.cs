using System.CommandLine.Parsing;

namespace IpvlanActors.Ctl.Line;

/// <summary>Formats usage errors, one per line, with the offending flag and a pointer to the help.</summary>
internal static class Usage
{
    public static IReadOnlyList<string> GetErrors(ParseResult parsed)
    {
        if (parsed.CommandResult.Command is Verb { IsForwarded: true })
            return [.. parsed.Errors.Select(e => FormatError(e, parsed))];
        var unknown = FindUnknownFlags(parsed);
        var errors = parsed
            .Errors.Where(e => unknown.Count == 0 || e.SymbolResult is OptionResult)
            .Select(e => FormatError(e, parsed));
        return
        [
            .. unknown.Select(f => $"unknown flag: {f}{CommandSuggestions.ForFlag(f, parsed.CommandResult.Command)}"),
            .. errors.Where(t => t.Length > 0).Distinct(),
        ];
    }

    public static string FormatHint(Command command)
    {
        var path = GetCommandPath(command);
        return $"see '{path} --help'";
    }

    public static string GetCommandPath(Command command) =>
        string.Join(' ', GetSelfAndAncestors(command).Reverse().Select(c => c.Name));

    /// <summary>Returns the command and its ancestors.</summary>
    public static IEnumerable<Command> GetSelfAndAncestors(Command command)
    {
        for (Command? next = command; next is not null; next = next.Parents.OfType<Command>().FirstOrDefault())
            yield return next;
    }

    /// <summary>
    /// Finds unknown flags, which System.CommandLine treats as arguments. <c>create --attachable</c> would otherwise
    /// use the flag as the network name.
    /// </summary>
    private static List<string> FindUnknownFlags(ParseResult parsed)
    {
        if (parsed.Tokens.Any(t => t.Type == TokenType.DoubleDash))
            return [];
        var args = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(r => r.Tokens)
            .Select(t => t.Value);
        return
        [
            .. args.Concat(parsed.UnmatchedTokens).Where(w => w.Length > 1 && w[0] == '-').Select(w => w.Split('=')[0]),
        ];
    }

    private static string FormatDescription(Symbol symbol) =>
        symbol.Description is { Length: > 0 } text ? $" ({char.ToLowerInvariant(text[0])}{text[1..]})" : "";

    /// <summary>Returns a usage line with all arguments and required options.</summary>
    private static string FormatSynopsis(Command command) =>
        string.Join(
            ' ',
            [
                GetCommandPath(command),
                .. command.Arguments.Select(a => a.Name),
                .. command.Options.Where(o => o.Required).Select(o => $"{o.Name} {o.HelpName}"),
                "[options]",
            ]
        );

    private static string FormatError(ParseError error, ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (parsed.UnmatchedTokens.Count > 0 && error.Message.StartsWith("Unrecognized", StringComparison.Ordinal))
        {
            return command.Subcommands.Count > 0
                ? "unknown command: "
                    + $"{parsed.UnmatchedTokens[0]}{CommandSuggestions.ForCommand(parsed.UnmatchedTokens[0], command)}"
                : $"unexpected argument: {error.Message.Split('\'')[1]}. Usage: {FormatSynopsis(command)}";
        }

        if (error.Message.StartsWith("Required command", StringComparison.Ordinal))
        {
            return parsed.UnmatchedTokens.Count > 0
                ? ""
                : "missing command. Available commands: "
                    + $"{string.Join(", ", command.Subcommands.Where(c => !c.Hidden).Select(c => c.Name))}";
        }

        if (
            error.SymbolResult is ArgumentResult { Argument: var argument, Tokens.Count: 0 }
            && command.Arguments.Contains(argument)
        )
        {
            return $"{argument.Name} is missing{FormatDescription(argument)}";
        }

        if (error.SymbolResult is OptionResult { Tokens.Count: 0 } option)
        {
            return option.Implicit || option.IdentifierToken is null
                ? $"{option.Option.Name} is missing{FormatDescription(option.Option)}"
                : $"{option.IdentifierToken.Value}: missing value. Usage: {option.IdentifierToken.Value} "
                    + option.Option.HelpName;
        }

        return error.Message;
    }
}
