using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Tells the user on which hosts a command's change is not in force, and implements --require-all.</summary>
internal sealed class RolloutReport
{
    private readonly List<PendingHost> _pending = [];
    private bool _hasPendingWithdrawal;

    /// <summary>Gives a verb the flag, and an action that finally reports the hosts that it has added.</summary>
    public static Verb Attach(Verb verb, GlobalOptions globals, Func<Session, RolloutReport, Task<int>> run)
    {
        var flag = Flags.Switch(
            "--require-all",
            "Exit with 1 unless every host confirms the change. The change stays in either case"
        );
        return verb.With(flag)
            .WithAction(globals, async session =>
            {
                var report = new RolloutReport();
                var (code, rollout) = (await run(session, report), report.Write(session, session.Get(flag)));
                return code == ExitCode.Success ? rollout : code;
            });
    }

    /// <param name="withdraws">Whether the change may stop traffic or callers that these hosts still admit.</param>
    public void Add(IReadOnlyList<PendingHost> hosts, bool withdraws)
    {
        _pending.AddRange(hosts);
        _hasPendingWithdrawal |= withdraws && hosts.Count > 0;
    }

    /// <summary>Adds the result of changing networks. Without changes, it may repeat an earlier withdrawal.</summary>
    public void Add(IReadOnlyList<PendingHost> hosts, IReadOnlyList<NetworkChangeDetail> changes) =>
        Add(hosts, changes.Count == 0 || changes.Any(c => Protection.Withdraws(c.Subject, c.Before, c.After)));

    public int Write(Session session, bool requiresAll)
    {
        var lines = _pending
            .Distinct()
            .GroupBy(p => (p.State, p.Reason), p => p.Host)
            .Select(hosts =>
                $"the change is recorded, but may not be in force on {string.Join(", ", hosts)}: "
                + $"{(hosts.Count() > 1 ? "each" : "it")} {hosts.Key.Reason}."
                + " 'ipvlanctl status' shows this until it is applied."
            )
            .ToList();
        var code =
            requiresAll && lines.Count > 0 ? ExitCode.Refused
            : _hasPendingWithdrawal ? ExitCode.NotInForce
            : ExitCode.Success;
        foreach (var line in lines)
        {
            if (code != ExitCode.Success)
                session.ReportError(line, RefusalCodes.ChangeIncomplete, code);
            else if (!session.Json)
                session.WriteNote(line);
        }

        return code;
    }
}
