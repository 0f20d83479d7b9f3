using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace IpvlanActors.Ctl.Line;

/// <summary>Prints the standard help, followed by the command's option keys and examples.</summary>
internal sealed class HelpWithExamples : SynchronousCommandLineAction
{
    private const int Width = 100;
    private readonly HelpAction _help = new();

    public override bool ClearsParseErrors => true;

    /// <summary>Creates the help option without the default aliases /h and /?, which are paths on Linux.</summary>
    public static HelpOption Option() => new("--help", "-h") { Action = new HelpWithExamples() };

    public override int Invoke(ParseResult parseResult)
    {
        // Stops the help from advertising extra arguments for commands that forward unknown ones to the daemon.
        parseResult.CommandResult.Command.TreatUnmatchedTokensAsErrors = true;
        var code = WriteStandardHelp(parseResult);
        if (parseResult.CommandResult.Command is Verb verb)
        {
            foreach (var (heading, rows) in verb.Keys)
            {
                var width = rows.Max(r => r.Key.Length);
                Write(
                    parseResult.InvocationConfiguration.Output,
                    heading,
                    [.. rows.Select(r => $"{r.Key.PadRight(width)}  {r.Text}")]
                );
            }

            if (verb.Fields is { } fields)
            {
                Write(
                    parseResult.InvocationConfiguration.Output,
                    verb.Options.Any(o => o.Name == "--filter")
                        ? "Fields for --format '{{.field}}' and --filter field=value (case-insensitive)"
                        : "Fields for --format '{{.field}}' (case-insensitive)",
                    Table.Wrap(string.Join(", ", JsonFields.GetNames(fields(ContractJson.Default))), Width)
                );
            }

            // Without a prompt, help2man would merge the examples into one paragraph in the man pages.
            Write(parseResult.InvocationConfiguration.Output, "Examples", [.. verb.Examples.Select(e => $"$ {e}")]);
        }

        return code;
    }

    /// <summary>The library prints one list of commands, so the headings are inserted into its output.</summary>
    private int WriteStandardHelp(ParseResult parseResult)
    {
        var (configuration, output) = (parseResult.InvocationConfiguration, parseResult.InvocationConfiguration.Output);
        using var buffer = new StringWriter();
        configuration.Output = buffer;
        var code = _help.Invoke(parseResult);
        configuration.Output = output;
        var text = buffer.ToString();
        foreach (
            var verb in parseResult.CommandResult.Command.Subcommands.OfType<Verb>().Where(v => v.Heading is not null)
        )
        {
            text = text.Replace($"\n  {verb.Name} ", $"\n\n{verb.Heading}:\n  {verb.Name} ", StringComparison.Ordinal);
        }

        output.Write(text);
        return code;
    }

    private static void Write(TextWriter output, string heading, IReadOnlyList<string> lines)
    {
        if (lines.Count == 0)
            return;
        output.WriteLine($"{heading}:");
        foreach (var line in lines)
            output.WriteLine($"  {line}");
        output.WriteLine();
    }
}
