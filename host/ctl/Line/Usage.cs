using System.CommandLine;
using System.CommandLine.Parsing;

namespace IpvlanActors.Ctl.Line;

/// <summary>Formats usage errors, one per line, with the offending flag and a pointer to the help.</summary>
internal static class Usage
{
    public static IReadOnlyList<string> Errors(ParseResult parsed)
    {
        if (parsed.CommandResult.Command is Verb { HandsOn: true })
            return [.. parsed.Errors.Select(e => Text(e, parsed))];
        var unknown = UnknownFlags(parsed);
        var wrong = parsed
            .Errors.Where(e => unknown.Count == 0 || e.SymbolResult is OptionResult)
            .Select(e => Text(e, parsed));
        return
        [
            .. unknown.Select(f => $"unknown flag: {f}{Meant.Flag(f, parsed.CommandResult.Command)}"),
            .. wrong.Where(t => t.Length > 0).Distinct(),
        ];
    }

    public static string Hint(Command command)
    {
        var path = Path(command);
        return $"see '{path} --help'";
    }

    public static string Path(Command command) => string.Join(' ', Above(command).Reverse().Select(c => c.Name));

    /// <summary>Returns the command and its ancestors.</summary>
    public static IEnumerable<Command> Above(Command command)
    {
        for (Command? next = command; next is not null; next = next.Parents.OfType<Command>().FirstOrDefault())
            yield return next;
    }

    /// <summary>
    /// Finds unknown flags, which System.CommandLine treats as arguments. <c>create --attachable</c> would otherwise
    /// use the flag as the network name.
    /// </summary>
    private static List<string> UnknownFlags(ParseResult parsed)
    {
        if (parsed.Tokens.Any(t => t.Type == TokenType.DoubleDash))
            return [];
        var words = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(r => r.Tokens)
            .Select(t => t.Value);
        return
        [
            .. words
                .Concat(parsed.UnmatchedTokens)
                .Where(w => w.Length > 1 && w[0] == '-')
                .Select(w => w.Split('=')[0]),
        ];
    }

    private static string Explained(Symbol symbol) =>
        symbol.Description is { Length: > 0 } text ? $" ({char.ToLowerInvariant(text[0])}{text[1..]})" : "";

    /// <summary>Returns a usage line with all arguments and required options.</summary>
    private static string Synopsis(Command command) =>
        string.Join(
            ' ',
            [
                Path(command),
                .. command.Arguments.Select(a => a.Name),
                .. command.Options.Where(o => o.Required).Select(o => $"{o.Name} {o.HelpName}"),
                "[options]",
            ]
        );

    private static string Text(ParseError error, ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (parsed.UnmatchedTokens.Count > 0 && error.Message.StartsWith("Unrecognized", StringComparison.Ordinal))
        {
            return command.Subcommands.Count > 0
                ? $"unknown command: {parsed.UnmatchedTokens[0]}{Meant.Command(parsed.UnmatchedTokens[0], command)}"
                : $"unexpected argument: {error.Message.Split('\'')[1]}. Usage: {Synopsis(command)}";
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
            return $"{argument.Name} is missing{Explained(argument)}";
        }

        if (error.SymbolResult is OptionResult { Tokens.Count: 0 } option)
        {
            return option.Implicit || option.IdentifierToken is null
                ? $"{option.Option.Name} is missing{Explained(option.Option)}"
                : $"{option.IdentifierToken.Value}: missing value. Usage: {option.IdentifierToken.Value} "
                    + option.Option.HelpName;
        }

        return error.Message;
    }
}
