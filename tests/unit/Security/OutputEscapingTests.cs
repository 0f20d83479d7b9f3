extern alias cni;
using System.Text;
using System.Text.Json;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

public sealed class OutputEscapingTests
{
    private const string Controls = "\u202e\u2066\u200f\u061c\u2028\u009b\u007f\e\a";
    private const string Label = "größe" + Controls;

    [Fact]
    public async Task No_command_prints_the_control_characters_of_a_label()
    {
        await using var node = await HttpNode.Start();
        Assert.Equal(0, (await Tool.Run($"network create --label 'note={Label}' web", node.Socket)).Code);
        string[] lines =
        [
            "network inspect web",
            "network inspect web --format table",
            "network inspect web --format '{{json .}}'",
            "network inspect web --format '{{.labels}}'",
            $"network inspect '{Label}'",
            $"network '{Label}'",
            $"access allow '{Label.Replace("\u2028", "", StringComparison.Ordinal)}'",
        ];
        foreach (var line in lines)
        {
            var result = await Tool.Run(line, node.Socket);
            AssertEscaped(result.Out + result.Error);
        }

        using var inspected = JsonDocument.Parse((await Tool.Run("network inspect web", node.Socket)).Out);
        Assert.Equal(Label, inspected.RootElement[0].GetProperty("labels").GetProperty("note").GetString());

        var id = $"network-{node.Node.View.Networks.Keys.Single().Value}";
        foreach (var line in (string[])[$"replay {id}", $"replay {id} --format json", $"show {id} --format json"])
        {
            using var output = new StringWriter();
            string[] args = [.. line.Split(' '), "--data", Path.GetDirectoryName(node.Host.Journal)!];
            Assert.Equal(0, JournalCommand.Run(args, output, output, null));
            AssertEscaped(output.ToString());
        }
    }

    [Fact]
    public void Cni_result_escapes_control_characters_and_keeps_the_value()
    {
        using var output = new MemoryStream();
        cni::IpvlanActors.Cni.CniResultWriter.Write(output, json => json.WriteString("msg", Label));
        AssertEscaped(Encoding.UTF8.GetString(output.ToArray()));
        using var result = JsonDocument.Parse(output.ToArray());
        Assert.Equal(Label, result.RootElement.GetProperty("msg").GetString());
    }

    private static void AssertEscaped(string output)
    {
        Assert.Contains("größe", output, StringComparison.Ordinal);
        Assert.Empty(output.Intersect(Controls));
    }
}
