using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>Follows the manual for H3, a copy of H2 that has the same name and machine ID.</summary>
[Trait("run", "full")]
public sealed class CopyTests : EnrolmentTestBase
{
    [KernelTheory]
    [InlineData(Formation.Enrolled)]
    [InlineData(Formation.Files)]
    public async Task Copy_stays_fenced_after_restarts_until_it_gets_its_own_name(Formation formation)
    {
        await StartCopy(formation);

        await H2.Daemon.Stop();
        await H1.Daemon.Restart();
        await H3.Daemon.Restart();
        await H3.WaitForCondition("fenced");
        await H2.Daemon.Start();
        await WaitUntilSettled(H1, H2);
        Assert.Equal("fenced", (await H3.Ctl.Status()).State);

        await H3.Daemon.Restart(() => H3.Daemon.Config = GetConfig(H3, formation));
        if (formation == Formation.Enrolled)
            await Enrol(await H1.GetJoinCommand(), H3);

        await WaitUntilSettled(H1, H2, H3);
        await H3.WaitForNetwork("web");
        await H3.RunContainer("web");
        await Eventually.Holds(async () => Assert.Equal(2, (await GetOwners()).Count), 30, H1);
    }

    [KernelTheory]
    [InlineData(Formation.Enrolled)]
    [InlineData(Formation.Files)]
    public async Task Copy_takes_the_blocks_of_its_original_when_the_operator_replaces_that(Formation formation)
    {
        await StartCopy(formation);
        await H2.Daemon.Stop();

        if (formation == Formation.Enrolled)
        {
            var join = await H1.GetJoinCommand("token create --replace h2");
            await Eventually.Holds(() => H3.Ctl.RunChecked(join), 30, H1, H3);
        }
        else
        {
            await H3.Daemon.Restart(() => File.Delete(Path.Combine(H3.Daemon.Data, "identity.json")));
        }

        var copy = (await H3.Ctl.Status()).HostId;

        // The copy has no container in the block, so it may release it before the test has seen it as the owner.
        await Eventually.Holds(async () => Assert.Equal(HasReleased() ? [] : [copy], await GetOwners()), 30, H1, H3);
        await H3.WaitForNetwork("web");
        await H3.RunContainer("web");
        await Eventually.Holds(async () => Assert.Equal([copy], await GetOwners()), 30, H1, H3);

        bool HasReleased() => H3.Daemon.Log.Contains("releasing 1 blocks of network web", StringComparison.Ordinal);
    }

    private async Task<List<string>> GetOwners() =>
        [.. (await H1.Ctl.Network("web")).Blocks.Where(b => b.Host != "h1").Select(b => b.HostId).Distinct()];

    private async Task StartCopy(Formation formation)
    {
        await StartCluster(new(2) { Formation = formation, Spares = 1 });
        await CreateNetwork(H1, "web");
        await H2.WaitForNetwork("web");
        await H2.RunContainer("web");
        await H2.Daemon.WhileSuspended(() => Shell.Run("cp", ["-a", H2.Daemon.Data, H3.Daemon.Data]));
        H3.Daemon.MachineId = H2.Daemon.MachineId;
        H3.Daemon.Config =
            formation == Formation.Files
                ? DaemonConfig.InCluster("h2", H3.Address, Certificates, H1.Address, H2.Address)
                : H2.Daemon.Config;
        var original = (await H2.Ctl.Status()).HostId;

        await H3.Daemon.Start();

        await Eventually.Holds(async () => Assert.NotEqual(original, (await H3.Ctl.Status()).HostId), 30, H2, H3);
        await H3.WaitForCondition("fenced");
    }
}
