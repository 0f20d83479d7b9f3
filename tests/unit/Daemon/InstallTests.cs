using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests <c>host/install</c> with <c>--into</c>, which leaves this machine unchanged.</summary>
public sealed partial class InstallTests : IDisposable
{
    private const UnixFileMode Mode755 = (UnixFileMode)0b111_101_101;

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-install-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Staged_install_preserves_target_directory_permissions_regardless_of_umask()
    {
        await CreateCheckout(build: "true");
        string[] existingDirectories = ["host2", "host2/usr", "host2/usr/local", "host2/etc", "host2/opt"];
        foreach (var folder in existingDirectories)
            File.SetUnixFileMode(Directory.CreateDirectory(GetPath(folder)).FullName, Mode755);

        var printed = StagedInstallCommand().Match(await Run("host/install --help")).Value;
        // The option -p is the default for root.
        var local = printed.Replace("ssh root@h2 tar -C /", "tar -p -C host2", StringComparison.Ordinal);
        await Run($"umask 077; {local}");

        Assert.All(existingDirectories, folder => Assert.Equal(Mode755, File.GetUnixFileMode(GetPath(folder))));
        Assert.Equal(Mode755, File.GetUnixFileMode(GetPath("host2/usr/local/lib/ipvland")));
        Assert.Equal(
            GetPath("host2/usr/local/libexec/ipvland/ipvlanctl"),
            File.ResolveLinkTarget(GetPath("host2/usr/local/bin/ipvlanctl"), returnFinalTarget: true)?.FullName
        );
    }

    [Fact]
    public async Task Earlier_build_is_replaced_before_it_is_installed()
    {
        await CreateCheckout(build: "echo current > out/bin/ipvland");

        await Run("host/install --into stage");

        Assert.Equal("current\n", await File.ReadAllTextAsync(GetPath("stage/usr/local/libexec/ipvland/ipvland")));
    }

    [Fact]
    public async Task Earlier_build_is_installed_only_on_request_when_the_build_fails()
    {
        await CreateCheckout(build: "false");

        Assert.Contains("add --built", await Run("! host/install --into stage 2>&1"), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(GetPath("stage")));

        await Run("host/install --built --into stage");
        Assert.True(File.Exists(GetPath("stage/usr/local/libexec/ipvland/ipvland")));
    }

    [Fact]
    public async Task Missing_dependency_is_named_and_nothing_is_installed_on_a_system_without_apt()
    {
        File.Copy(Path.Combine(Repository.Root, "host/setup.sh"), PreparePath("host/setup.sh"));

        var output = await Run(
            ". host/setup.sh; PATH=/nonexistent; ! (need_packages gcc:cc zlib1g-dev:/no/zlib.h bash:/bin/sh) 2>&1"
        );

        Assert.StartsWith(
            "These programs or files are missing: cc /no/zlib.h. Install",
            output,
            StringComparison.Ordinal
        );
    }

    /// <summary>Creates a checkout with the programs of an earlier build.</summary>
    /// <param name="build">The shell command that replaces <c>host/build</c>.</param>
    private async Task CreateCheckout(string build)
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
            File.Copy(Path.Combine(Repository.Root, file), PreparePath(file));
        }

        foreach (var program in (string[])["ipvland", "ipvlanctl", "cni/ipvland", "netavark/ipvland"])
        {
            await File.WriteAllTextAsync(PreparePath("out/bin/" + program), "#!/bin/sh\n");
            File.SetUnixFileMode(GetPath("out/bin/" + program), Mode755);
        }

        await File.WriteAllTextAsync(GetPath("host/build"), $"#!/bin/sh\n{build}\n");
        File.SetUnixFileMode(GetPath("host/build"), Mode755);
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
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{commands}\n{output}{await error}");
        return output;
    }

    private string PreparePath(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(GetPath(file))!);
        return GetPath(file);
    }

    private string GetPath(string name) => Path.Combine(_folder, name);

    [GeneratedRegex("host/install --into stage && .*")]
    private static partial Regex StagedInstallCommand();
}
