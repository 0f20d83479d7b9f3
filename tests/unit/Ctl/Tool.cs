extern alias ctl;
using System.Text.RegularExpressions;
using ctl::IpvlanActors.Ctl;
using ctl::IpvlanActors.Ctl.Line;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Runs ipvlanctl in process.</summary>
internal static class Tool
{
    public static Task<CtlRunResult> Run(FakeNode node, string line) => Run(line, socket: node.Socket);

    /// <param name="line">The arguments after <c>ipvlanctl</c>. Unquoted whitespace separates them, and line
    /// continuations are removed.</param>
    /// <param name="socket">The value of IPVLAND_SOCKET.</param>
    public static Task<CtlRunResult> Run(string line, string? socket = null) =>
        Run(SplitArguments(line), socket, environment => environment);

    public static async Task<CtlRunResult> Run(
        string[] args,
        string? socket,
        Func<CliEnvironment, CliEnvironment> configure
    )
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var environment = new CliEnvironment(output, error)
        {
            GetVariable = name => name == "IPVLAND_SOCKET" ? socket : null,
            Exec = (_, _) => throw new InvalidOperationException("Unexpected call to Exec."),
        };
        var code = await CommandLine.Invoke(args, configure(environment));
        return new CtlRunResult(code, output.ToString(), error.ToString());
    }

    public static string[] SplitArguments(string line) =>
        [
            .. Regex
                .Matches(line.Replace("\\\n", " ", StringComparison.Ordinal), @"([^\s']|'[^']*')+")
                .Select(m => m.Value.Replace("'", "", StringComparison.Ordinal)),
        ];
}

internal sealed record CtlRunResult(int Code, string Out, string Error);
