using System.CommandLine;
using System.CommandLine.Help;

namespace IpvlanActors.Daemon.Cli;

/// <summary>The parts that ipvland's commands share.</summary>
internal static class CommandSupport
{
    public const int UsageExitCode = 2;

    public static Option<string> CreateFormatOption(bool isRecursive = false) =>
        new Option<string>("--format")
        {
            Description = "Output format: table or json",
            HelpName = "FORMAT",
            DefaultValueFactory = _ => "table",
            Recursive = isRecursive,
        }.AcceptOnlyFromAmong("table", "json");

    /// <summary>Disables <c>@FILE</c> arguments, whose files System.CommandLine would read without a limit.</summary>
    public static ParserConfiguration Parser { get; } = new() { ResponseFileTokenReplacer = null };

    /// <summary>Runs a command that has a parser of its own. Exceptions are left to the caller.</summary>
    /// <param name="name">The command's name in help and errors, such as <c>ipvland certs</c>.</param>
    public static int Invoke(RootCommand root, string name, string[] args, TextWriter output, TextWriter error)
    {
        root.HelpName = name;
        root.Options.Remove(root.Options.First(o => o is VersionOption));
        var parsed = root.Parse(args, Parser);
        if (parsed.Errors.Count == 0 || parsed.Action is HelpAction)
        {
            return parsed.Invoke(
                new()
                {
                    Output = output,
                    Error = error,
                    EnableDefaultExceptionHandler = false,
                }
            );
        }

        foreach (var problem in parsed.Errors)
            error.WriteLine($"{name}: {problem.Message}");
        error.WriteLine($"See '{name} --help'.");
        return UsageExitCode;
    }
}
