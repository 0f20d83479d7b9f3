extern alias cni;
using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Unit.Ctl;
using Microsoft.AspNetCore.Http;
using Xunit;
using CniEnvironment = cni::IpvlanActors.Cni.CniEnvironment;
using Plugin = cni::IpvlanActors.Cni.Plugin;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests oversized input and an overloaded node.</summary>
public class InputTests
{
    [Fact]
    public void Oversized_configuration_is_rejected_without_being_read_in_full()
    {
        using var output = new MemoryStream();
        using var input = new WhitespaceStream(100_000_000);
        var code = Plugin.Run(new CniEnvironment(input, output, name => name switch
                {
                    "CNI_COMMAND" => "ADD",
                    "CNI_CONTAINERID" => "c1",
                    "CNI_NETNS" => "/x",
                    "CNI_IFNAME" => "eth0",
                    _ => null,
                }));
        var error = JsonNode.Parse(output.ToArray())!;
        Assert.Equal((1, 7), (code, (int)error["code"]!));
        Assert.Contains(
            "configuration on stdin exceeds the size limit of 4 MiB",
            (string)error["msg"]!,
            StringComparison.Ordinal
        );
        Assert.InRange(input.Position, 4 << 20, 5 << 20);
    }

    [Fact]
    public async Task Request_over_the_size_limit_is_a_configuration_error()
    {
        await using var node = await FakeNode.Start();
        var parents = string.Concat(
            Enumerable.Range(0, 200).Select(n => $"\"parent@h{n}\":\"{new string('x', 10_000)}\",")
        );
        var result = await CniNode.Run(
            new()
            {
                ["CNI_COMMAND"] = "ADD",
                ["CNI_CONTAINERID"] = "c1",
                ["CNI_NETNS"] = "/x",
                ["CNI_IFNAME"] = "eth0",
            },
            $$"""{"cniVersion":"1.0.0","name":"pods",{{parents}}"socket":"{{node.Socket}}"}"""
        );
        Assert.Equal(7, result.Error().Code);
        Assert.Contains("the limit is 1048576", result.Error().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plugin_retries_when_a_busy_node_sends_Retry_After()
    {
        await using var node = await FakeNode.Start();
        var attempts = 0;
        node.On("DELETE /v1/endpoints/cni.eth0.c1?network=pods", async context =>
        {
            if (++attempts < 3)
                (context.Response.StatusCode, context.Response.Headers.RetryAfter) = (503, "0");
            await context.Response.WriteAsync("{}");
        });
        var result = await CniNode.Run(
            new()
            {
                ["CNI_COMMAND"] = "DEL",
                ["CNI_CONTAINERID"] = "c1",
                ["CNI_IFNAME"] = "eth0",
            },
            $$"""{"cniVersion":"1.0.0","name":"pods","type":"ipvland","master":"eth0","socket":"{{node.Socket}}"}"""
        );
        Assert.Equal((0, 3), (result.Exit, attempts));
    }

    /// <summary>A stream of spaces, which are valid leading whitespace in JSON.</summary>
    private sealed class WhitespaceStream(long length) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => length;

        public override long Position { get; set; }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var read = (int)Math.Min(count, length - Position);
            Encoding.ASCII.GetBytes(new string(' ', read)).CopyTo(buffer, offset);
            Position += read;
            return read;
        }

        public override void Flush() { }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
