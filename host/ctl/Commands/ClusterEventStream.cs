using System.Net.ServerSentEvents;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// Reads <c>events --all-hosts</c>. The merged stream has no cursor, so after an interruption it continues from the
/// time of its last event, and skips the events of that time that it has shown.
/// </summary>
/// <param name="write">Prints an event, given its JSON.</param>
internal sealed class ClusterEventStream(Session session, TimeRange range, Action<string> write)
{
    private readonly HashSet<(string?, string, long)> _shownAtLast = [];
    private DateTimeOffset? _last;
    private bool _hasEnded;

    /// <param name="filters">Further query parameters, each with its leading separator.</param>
    public async Task<int> Run(bool follow, string filters)
    {
        var (started, wasConnected) = (DateTimeOffset.UtcNow, false);
        while (true)
        {
            var path =
                $"v1/history/events?follow={(follow ? "true" : "false")}{filters}"
                + TimeFlags.ToParameter("since", _last ?? range.Since ?? (wasConnected ? started : null))
                + TimeFlags.ToParameter("until", range.Until);
            var response = await session.Follow(path, null, Show);
            wasConnected |= response is NodeCallSuccess || _last is not null;
            if (_hasEnded)
                return ExitCode.Success;
            if (!follow && response is NodeCallSuccess)
            {
                response = new NodeCallUnreachable(
                    "ipvland stopped before it had sent all events. Run the command again"
                );
            }

            if (!follow || !wasConnected || response is NodeCallError { IsTransient: false })
                return session.ReportError(response);
            await session.WaitBeforeReconnect();
        }
    }

    private void Show(SseItem<string> item)
    {
        _hasEnded |= item.EventType == EventNames.End;
        if (item.EventType == EventNames.Gap)
            ReplayOption.WriteGap(session, Session.Read(item.Data, c => c.WhoisReportGap));
        if (item.EventType != EventNames.Journal)
            return;
        var message = Session.Read(item.Data, c => c.JournalMessage);
        if (!(message.At <= _last))
        {
            _last = message.At;
            _shownAtLast.Clear();
        }

        if (message.At < _last || _shownAtLast.Add((message.Host, message.PersistenceId, message.SequenceNr)))
            write(item.Data);
        session.Out.Flush();
    }
}
