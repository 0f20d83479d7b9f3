using IpvlanActors.Daemon.Http;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Reports a health condition while the host rejects remote callers for lack of the revocation list.</summary>
internal static class RevocationListWatch
{
    private const string Code = HealthCodes.RevocationListMissing;

    public static async Task Run(NodeFacts facts, CancellationToken stopped)
    {
        if (facts.Settings is { ApiTcp: null, Tls: null })
            return;
        var list = facts.Node.Context.ReadModels.RevocationList;
        if (await list.Wait(RemoteAccess.ListTimeout, stopped) || stopped.IsCancellationRequested)
            return;
        facts.Report(Code, [HealthCondition.Error(Code, RemoteAccess.NoRevocationList)]);
        if (await list.Wait(Timeout.InfiniteTimeSpan, stopped))
            facts.Report(Code, []);
    }
}
