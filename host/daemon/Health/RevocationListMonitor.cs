using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Health;

/// <summary>Reports a health condition while the host rejects remote callers for lack of the revocation list.</summary>
internal static class RevocationListMonitor
{
    private const string Code = HealthCodes.RevocationListMissing;

    public static async Task Run(DaemonContext facts, CancellationToken stoppingToken)
    {
        if (facts.Settings is { ApiTcp: null, Tls: null })
            return;
        var list = facts.Node.Context.ReadModels.RevocationList;
        if (await list.Wait(RemoteAccess.ListTimeout, stoppingToken) || stoppingToken.IsCancellationRequested)
            return;
        facts.Report(Code, [HealthCondition.Error(Code, RemoteAccess.NoRevocationList)]);
        if (await list.Wait(Timeout.InfiniteTimeSpan, stoppingToken))
            facts.Report(Code, []);
    }
}
