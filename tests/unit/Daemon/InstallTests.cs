using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>
/// Tests <c>host/install --into</c>, meant for hosts without an SDK, using the command from its help text.
/// </summary>
public sealed partial class InstallTests : IDisposable
{
    private const UnixFileMode ForAll = (UnixFileMode)0b111_101_101;

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-install-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Staged_install_preserves_target_directory_permissions_regardless_of_umask()
    {
        foreach (
            var file in (string[])
                [
                    "host/install",
                    "host/setup.sh",
                    "host/systemd/ipvland.service",
                    "hocon/reference.conf",
                    "hocon/profiles/single-host.conf",
                ]
        )
        {
            File.Copy(Path.Combine(Repository.Root, file), Make(file));
        }

        foreach (var program in (string[])["ipvland", "ipvlanctl", "cni/ipvland", "netavark/ipvland"])
        {
            await File.WriteAllTextAsync(Make("out/bin/" + program), "#!/bin/sh\n");
            File.SetUnixFileMode(In("out/bin/" + program), ForAll);
        }

        string[] theirs = ["host2", "host2/usr", "host2/usr/local", "host2/etc", "host2/opt"];
        foreach (var folder in theirs)
            File.SetUnixFileMode(Directory.CreateDirectory(In(folder)).FullName, ForAll);

        var printed = Printed().Match(await Run("host/install --help")).Value;
        await Run("umask 077; " + printed.Replace("ssh root@h2 tar -C /", "tar -C host2", StringComparison.Ordinal));

        Assert.All(theirs, folder => Assert.Equal(ForAll, File.GetUnixFileMode(In(folder))));
        Assert.Equal(ForAll, File.GetUnixFileMode(In("host2/usr/local/lib/ipvland")));
        Assert.True(File.Exists(In("host2/usr/local/bin/ipvlanctl")));
    }

    private async Task<string> Run(string commands)
    {
        var start = new ProcessStartInfo("bash", ["-euc", commands])
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var error = process.StandardError.ReadToEndAsync();
        var said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{commands}\n{said}{await error}");
        return said;
    }

    private string Make(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(In(file))!);
        return In(file);
    }

    private string In(string name) => Path.Combine(_folder, name);

    [GeneratedRegex("host/install --into stage && .*")]
    private static partial Regex Printed();
}
