extern alias cni;
extern alias ctl;
using System.Reflection;
using System.Text.RegularExpressions;
using cni::IpvlanActors.Cni;
using cni::IpvlanActors.Cni.Node;
using ctl::IpvlanActors.Ctl;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Manual;

/// <summary>Generates the manual's error tables from the constants, their summaries and the real mappings.</summary>
public class ErrorReferenceTests
{
    private const string Page = "host/manual/errors.md";

    [Fact]
    public void Daemon_error_table_is_up_to_date() =>
        Repository.AssertGeneratedTable(
            Page,
            "| Code | Meaning | HTTP | Exit | CNI |",
            ReadConstants(typeof(RefusalCodes), "actors/domain/Deciding/RefusalCodes.cs")
                .OrderBy(c => c.Value, StringComparer.Ordinal)
                .Select(c => FormatDaemonError(c.Value, c.Summary))
        );

    [Fact]
    public void Cni_error_table_is_up_to_date() =>
        Repository.AssertGeneratedTable(
            Page,
            "| CNI code | Meaning |",
            ReadConstants(typeof(CniCode), "host/cni/CniException.cs").Select(c => $"| {c.Value} | {c.Summary} |")
        );

    private static string FormatDaemonError(string code, string summary)
    {
        var status = Problems.GetStatusCode(code);
        var cniCode = CniErrorMapper.ToError(status, [new(code, summary)]).Code;
        return $"| `{code}` | {summary} | {status} | {ExitCode.Refused} | {cniCode} |";
    }

    private static IEnumerable<(string Value, string Summary)> ReadConstants(Type type, string file)
    {
        var source = File.ReadAllText(Path.Combine(Repository.Root, file));
        foreach (var constant in type.GetFields(BindingFlags.Public | BindingFlags.Static))
        {
            var match = Regex.Match(source, $@"<summary>(.+)</summary>\s+public const \w+ {constant.Name} =");
            Assert.True(match.Success, $"{type.Name}.{constant.Name} needs a one-line summary for {Page}.");
            yield return ($"{constant.GetRawConstantValue()}", Regex.Replace(match.Groups[1].Value, "</?c>", "`"));
        }
    }
}
