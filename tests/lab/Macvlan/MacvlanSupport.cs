using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Macvlan;

/// <summary>Reads MAC addresses from the kernel, and asserts that the links are macvlan links.</summary>
internal static class MacvlanSupport
{
    public const string Fixed = "02:00:5e:00:53:02";

    public static Task<string> GetMac(this Container container, string mode = "bridge") =>
        Read(container.Namespace.Path, mode);

    public static async Task<string> GetMac(this Dockerd docker, string container) =>
        await GetMac(await docker.GetPid(container));

    public static Task<string> GetMac(int process) => Read($"/proc/{process}/ns/net", "bridge");

    private static async Task<string> Read(string netns, string mode)
    {
        var output = (await Shell.Run("nsenter", [$"--net={netns}", "ip", "-d", "-j", "link"])).EnsureSuccess().Out;
        var link = JsonNode.Parse(output)!.AsArray().Single(l => (string?)l!["linkinfo"]?["info_kind"] == "macvlan")!;
        Assert.Equal(mode, (string?)link["linkinfo"]!["info_data"]!["mode"]);
        return (string)link["address"]!;
    }
}
