namespace IpvlanActors.Ctl.Commands;

/// <summary>Tells the user on which hosts a command's change is not in force, and implements --require-all.</summary>
internal sealed class RolloutReport
{
    private readonly List<PendingHost> _pending = [];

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
                return Math.Max(await run(session, report), report.Write(session, session.Get(flag)));
            });
    }

    public void Add(IReadOnlyList<PendingHost> hosts) => _pending.AddRange(hosts);

    private int Write(Session session, bool requiresAll)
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
        foreach (var line in lines)
        {
            if (requiresAll)
                session.ReportError(line, RefusalCodes.ChangeIncomplete, ExitCode.Refused);
            else if (!session.Json)
                session.WriteNote(line);
        }

        return requiresAll && lines.Count > 0 ? ExitCode.Refused : ExitCode.Success;
    }
}
