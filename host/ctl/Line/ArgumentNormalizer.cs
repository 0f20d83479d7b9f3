namespace IpvlanActors.Ctl.Line;

/// <summary>
/// Rewrites arguments so that System.CommandLine parses them as Docker does. A switch takes a value only after an
/// equals sign, and accepts <c>0</c> and <c>f</c>. By default the parser would consume the next argument, and read
/// <c>--ipv4=0</c> as a network named 0. Likewise, <c>--gateway=$NONE db_net</c> must yield a blank gateway rather than
/// the gateway db_net.
/// </summary>
internal static class ArgumentNormalizer
{
    /// <returns>The rewritten arguments and any errors in switch values.</returns>
    public static (string[] Words, string[] Errors) Normalize(IReadOnlyList<string> args, Command root)
    {
        args = Commands.ComposeCommand.ProtectArguments([.. args]);
        var options = GetOptions(args, root).ToLookup(o => o is Option<bool>, o => o.Aliases.Append(o.Name));
        var switches = options[true].SelectMany(n => n).ToHashSet(StringComparer.Ordinal);
        var valueOptions = options[false].SelectMany(n => n).ToHashSet(StringComparer.Ordinal);
        var errors = new List<string>();
        var flags = args.TakeWhile(w => w != "--").ToArray();
        var normalized = flags.SelectMany(w =>
            Split(w) is var (name, value) && switches.Contains(name) ? [NormalizeSwitch(name, value, errors)]
            : value is "" && valueOptions.Contains(name) ? [name, ""]
            : (string[])[w]
        );
        return ([.. normalized, .. args.Skip(flags.Length)], [.. errors]);
    }

    private static (string Name, string? Value) Split(string arg)
    {
        var index = arg.IndexOf('=', StringComparison.Ordinal);
        return index < 0 ? (arg, null) : (arg[..index], arg[(index + 1)..]);
    }

    private static string NormalizeSwitch(string name, string? text, List<string> errors)
    {
        var value = text is null ? true : ParseBoolean(text);
        if (value is null)
            errors.Add($"{name}: '{text}' must be true or false");
        return $"{name}={(value is false ? "false" : "true")}";
    }

    /// <summary>Parses a Boolean like Go's strconv.ParseBool, which Docker uses for switches.</summary>
    private static bool? ParseBoolean(string text) =>
        text switch
        {
            "1" or "t" or "T" or "true" or "TRUE" or "True" => true,
            "0" or "f" or "F" or "false" or "FALSE" or "False" => false,
            _ => null,
        };

    /// <summary>
    /// Returns the selected command's options. For example, -f is a switch for <c>events</c> but takes a value for
    /// <c>network ls</c>.
    /// </summary>
    private static List<Option> GetOptions(IEnumerable<string> args, Command root)
    {
        var (command, options) = (root, root.Options.ToList());
        foreach (var arg in args)
        {
            if (command.Subcommands.FirstOrDefault(c => c.Name == arg || c.Aliases.Contains(arg)) is { } next)
                options.AddRange((command = next).Options);
        }

        return options;
    }
}
