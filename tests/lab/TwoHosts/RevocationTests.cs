using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>Tests two daemons that have short host names and certificates with qualified names.</summary>
public sealed class RevocationTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-certs-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [KernelFact]
    public async Task Host_is_disconnected_when_its_listed_name_is_revoked()
    {
        string[] certs = ["certs", "--out", _folder, "h1.example.com", "h2.example.com"];
        (await Shell.Run(Path.Combine(Machine.BinDirectory, "ipvland"), certs)).EnsureSuccess();
        await using var underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]), ("h2", ["10.0.0.2/24"]));
        await using var first = CreateHost(underlay, 1);
        await using var second = CreateHost(underlay, 2);
        await Task.WhenAll(first.Daemon.Start(), second.Daemon.Start());
        await Eventually.Holds(
            async () => Assert.Contains((await first.Ctl.Cluster()).Members, m => m is { Host: "h2", Status: "Up" }),
            seconds: 30,
            first,
            second
        );

        var refused = await second.Ctl.Run("access revoke h1.example.com");
        Assert.Contains("ipvlanctl cluster promote", refused.Err, StringComparison.Ordinal);

        await first.Ctl.RunChecked("access revoke h2");
        await Eventually.IsTrue(
            () => first.Daemon.Log.Contains("uses the revoked certificate of h2.example.com", StringComparison.Ordinal),
            "h1 did not close the connection of h2.",
            seconds: 10,
            first
        );
        await Eventually.Holds(
            async () => Assert.Matches("Its access is revoked", string.Concat((await first.Ctl.Status()).Problems)),
            seconds: 30,
            first
        );
        await Eventually.Holds(
            async () => Assert.Matches("disconnected or revoked", string.Concat((await second.Ctl.Status()).Problems)),
            seconds: 30,
            second
        );
        await first.Ctl.RunChecked("access allow H2.example.com");
        Assert.Empty((await first.Ctl.RunChecked("access ls -q")).Trim());
    }

    private LabHost CreateHost(Underlay underlay, int number)
    {
        var name = $"{_folder}/h{number}.example.com";
        var tls = $$"""tls { ca = "{{_folder}}/ca.pem", certificate = "{{name}}.pem", key = "{{name}}.key" }""";
        var config = DaemonConfig.InCluster($"h{number}", $"10.0.0.{number}", "10.0.0.1");
        return LabHost.On(underlay.Hosts[number - 1], config with { Security = tls });
    }
}
