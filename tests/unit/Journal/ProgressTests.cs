using Akka.Event;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Tests progress reporting for long journal operations, on a terminal and in the log.</summary>
public sealed class ProgressTests : IDisposable
{
    private const int Endpoints = 400; // about three events each: enough for one intermediate report
    private readonly JournalFile _file = new(CreateEvents(Endpoints));
    private readonly List<JournalProgress> _reports = [];

    public void Dispose() => _file.Dispose();

    [Fact]
    public void Reading_a_whole_journal_reports_progress()
    {
        const int EndpointCount = 1100; // one host network event each, plus a few others
        using var file = new JournalFile(CreateEvents(EndpointCount));
        HostJournal.LoadView(file.Path, new CallbackProgress(_reports.Add));
        Assert.Equal([(0L, true), (1024L, true)], _reports.Select(p => (p.Done, p.Total > EndpointCount)));
        Assert.Matches(@"^replaying the journal: 1,024 of 1,1\d\d events \(9\d %\)$", _reports[1].ToString());

        _reports.Clear();
        JournalCheck.Run(_file.Path, new CallbackProgress(_reports.Add));
        Assert.Equal(["checking the file", "reading", "reading"], _reports.Select(p => p.Step));
    }

    [Fact]
    public void Terminal_progress_line_is_overwritten_and_finally_cleared()
    {
        using var terminal = new StringWriter();
        var line = new ProgressLine(terminal);
        line.Show();
        Assert.Empty(terminal.ToString());
        line.Report(new("reading", 50, 200));
        line.Show();
        line.Report(new("checking the copy"));
        line.Show();
        line.Dispose();
        Assert.Equal(
            "\r\e[Kreading: 50 of 200 events (25 %), 0 s\r\e[Kchecking the copy, 0 s\r\e[K",
            terminal.ToString()
        );
        line.Dispose();
        line.Show();
        Assert.EndsWith("0 s\r\e[K", terminal.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void No_progress_is_shown_for_short_operations_or_without_a_terminal()
    {
        using var terminal = new StringWriter();
        using var output = new StringWriter();
        Assert.Equal(0, JournalCommand.Run(["ls", "--data", _file.Directory], output, TextWriter.Null, terminal));
        Assert.Empty(terminal.ToString());
        using var withoutTerminal = new ProgressLine(null);
        withoutTerminal.Report(new("reading"));
        withoutTerminal.Show();
    }

    [Fact]
    public void Long_replay_logs_progress_once_per_second()
    {
        var (clock, log) = (new FakeTimeProvider(), new CapturingLogAdapter());
        var replay = new ReplayLog(log, clock);
        for (var n = 0; n < 30; n++)
        {
            replay.Report(new("replaying the journal", n, 30));
            clock.Advance(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal(
            ["replaying the journal: 10 of 30 events (33 %)", "replaying the journal: 20 of 30 events (66 %)"],
            log.Messages
        );
    }

    private sealed class CallbackProgress(Action<JournalProgress> callback) : IProgress<JournalProgress>
    {
        public void Report(JournalProgress value) => callback(value);
    }

    private sealed class CapturingLogAdapter() : LoggingAdapterBase(SemanticLogMessageFormatter.Instance)
    {
        public List<string> Messages { get; } = [];

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) =>
            Messages.Add(message.ToString()!);
    }
}
