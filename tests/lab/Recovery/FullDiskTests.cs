using IpvlanActors.Tests.Lab.Dhcp;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Recovery;

public class FullDiskTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Daemon_starts_on_a_full_disk_repairs_the_kernel_and_reports_the_disk()
    {
        var data = Host.Daemon.Data;
        var reserve = $"{data}/start-reserve";
        await Host.Daemon.Stop();
        (await Shell.Run("mount", ["-t", "tmpfs", "-o", "size=32m", "lab-disk", data])).EnsureSuccess();
        try
        {
            await Host.Daemon.Start();
            await Host.CreateNetwork("--subnet=192.168.20.0/24 -o parent=eth0.20 web");
            await Eventually.IsTrue(() => File.Exists(reserve), "There is no reserve.", 10, Host);

            for (var restart = 0; restart < 2; restart++)
            {
                await Host.Daemon.Stop();
                await Shell.Run("sh", ["-c", $"cat /dev/zero >> {data}/filler"]);
                Assert.Equal(0, new DriveInfo(data).TotalFreeSpace);
                await Host.Namespace.Ip("link del eth0.20");
                await Host.Daemon.Start();

                await KernelConsistency.AssertEventually(Host);
                await Host.WaitForStatus("has 0 MiB left");
            }

            Assert.Equal(3 << 20, new FileInfo(reserve).Length);
            File.Delete($"{data}/filler");
            await Host.Ctl.RunChecked("network rm web");
            await Host.Daemon.Stop();
            await Host.Daemon.Start();
            await Eventually.IsTrue(() => new FileInfo(reserve).Length == 4 << 20, "The reserve is short.", 10, Host);
            await Host.Daemon.Stop();
        }
        finally
        {
            await Shell.Run("umount", ["--lazy", data]);
        }

        await Host.Daemon.Start();
    }

    [LabFact]
    public async Task Journal_commands_name_the_full_disk()
    {
        var data = Host.Daemon.Data;
        await Host.Daemon.Stop();
        var journal = await File.ReadAllBytesAsync($"{data}/journal.db");
        (await Shell.Run("mount", ["-t", "tmpfs", "-o", "size=8m", "lab-disk", data])).EnsureSuccess();
        try
        {
            await File.WriteAllBytesAsync($"{data}/journal.db", journal);
            await Shell.Run("sh", ["-c", $"cat /dev/zero > {data}/filler"]);

            ShellResult[] results = [await Host.Ctl.Journal("verify"), await Host.Ctl.Journal("ls")];

            Assert.All(results, r => Assert.Contains($"{data} has 0 MiB left", r.Err, StringComparison.Ordinal));
        }
        finally
        {
            await Shell.Run("umount", ["--lazy", data]);
        }

        await Host.Daemon.Start();
    }

    [LabTheory]
    [InlineData("size=1m", "cat /dev/zero > filler", "has 0 MiB left. Free some disk space")]
    [InlineData("size=200m,nr_inodes=8", "touch 1 2 3 4 5 6 7 8", "has 0 inodes left. Delete files")]
    public async Task Failed_start_names_the_full_disk(string options, string fill, string expected)
    {
        var data = Host.Daemon.Data;
        await Host.Daemon.Stop();
        (await Shell.Run("mount", ["-t", "tmpfs", "-o", options, "lab-disk", data])).EnsureSuccess();
        try
        {
            await Shell.Run("sh", ["-c", $"cd {data} && {fill}"]);

            var failure = await Assert.ThrowsAsync<LabException>(() => Host.Daemon.Start());

            Assert.Contains($"{data} {expected}", failure.Message, StringComparison.Ordinal);
        }
        finally
        {
            await Shell.Run("umount", ["--lazy", data]);
        }

        await Host.Daemon.Start();
    }
}
