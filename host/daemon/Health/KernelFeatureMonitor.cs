using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Reports missing kernel features at startup instead of at the first join. The probe is repeated while something is
/// missing, because a module may be installed later.
/// </summary>
internal static class KernelFeatureMonitor
{
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromMinutes(1);

    /// <summary>Runs until nothing is missing or it is cancelled.</summary>
    public static async Task Run(
        DaemonContext facts,
        Func<KernelFeatures> probe,
        CancellationToken stoppingToken,
        TimeSpan? interval = null
    )
    {
        while (!stoppingToken.IsCancellationRequested && !await Refresh(facts, probe))
        {
            await Task.Delay(interval ?? DefaultInterval, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Checks the kernel's features and records any health problems. Returns true if there are none.</summary>
    public static async Task<bool> Refresh(DaemonContext facts, Func<KernelFeatures> probe)
    {
        ImmutableArray<HealthCondition> conditions;
        try
        {
            conditions = [.. GetConditions(await Task.Run(probe))];
        }
        catch (Exception e)
        {
            conditions = [HealthChecks.CreateFailureCondition(HealthCodes.Kernel, e)];
        }

        facts.Report(HealthCodes.Kernel, conditions);
        return conditions.IsEmpty;
    }

    public static IEnumerable<HealthCondition> CheckPacketSocket(KernelFeatures features)
    {
        if (features.PacketSocketFailure is not { } cause)
            yield break;
        yield return HealthCondition.Error(
            HealthCodes.AddressProbeFailed,
            $"the address probe cannot run ({cause}), so this host cannot take over blocks from other hosts "
                + "or check addresses on the LAN",
            "Grant ipvland CAP_NET_RAW, add AF_PACKET to RestrictAddressFamilies in its systemd unit, and restart it."
        );
    }

    private static IEnumerable<HealthCondition> GetConditions(KernelFeatures features) =>
        features
            .Problems.Select(p => HealthCondition.Error(HealthCodes.Kernel, p) with { Check = HealthCodes.Kernel })
            .Concat(CheckPacketSocket(features));
}
