extern alias ctl;
using System.Text.RegularExpressions;
using ctl::IpvlanActors.Ctl;
using ctl::IpvlanActors.Ctl.Line;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Runs ipvlanctl in process.</summary>
internal static class Tool
{
    public static Task<Ran> Run(FakeNode node, string line) => Run(line, socket: node.Socket);

    /// <param name="line">The arguments after <c>ipvlanctl</c>. Unquoted whitespace separates them, and line
    /// continuations are removed.</param>
    /// <param name="socket">The value of IPVLAND_SOCKET.</param>
    public static Task<Ran> Run(string line, string? socket = null) => Run(Words(line), socket, around => around);

    public static async Task<Ran> Run(string[] words, string? socket, Func<CliEnvironment, CliEnvironment> change)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var around = new CliEnvironment(output, error)
        {
            GetVariable = name => name == "IPVLAND_SOCKET" ? socket : null,
            Exec = (_, _) => throw new InvalidOperationException("Unexpected call to Exec."),
        };
        var code = await CommandLine.Invoke(words, change(around));
        return new Ran(code, output.ToString(), error.ToString());
    }

    public static string[] Words(string line) =>
        [
            .. Regex
                .Matches(line.Replace("\\\n", " ", StringComparison.Ordinal), @"([^\s']|'[^']*')+")
                .Select(m => m.Value.Replace("'", "", StringComparison.Ordinal)),
        ];
}

internal sealed record Ran(int Code, string Out, string Error);
