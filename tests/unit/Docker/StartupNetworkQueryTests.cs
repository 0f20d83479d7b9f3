using Akka.Event;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Tests.Unit.Ctl;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests in virtual time how long a start waits for a dockerd that has not answered.</summary>
public sealed class StartupNetworkQueryTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly FakeTimeProvider _clock = new();
    private readonly TaskCompletionSource _mayAnswer = new();
    private readonly TaskCompletionSource _pluginCalled = new();
    private readonly WaitLog _log = new();
    private FakeNode _dockerd = null!;

    public async Task InitializeAsync()
    {
        _dockerd = await FakeNode.Start();
        _dockerd.On("GET /networks", async context =>
        {
            await _mayAnswer.Task.WaitAsync(context.RequestAborted);
            await context.Response.WriteAsync("""[{"Id":"a","Name":"shop"}]""");
        });
    }

    public async Task DisposeAsync() => await _dockerd.DisposeAsync();

    [Fact]
    public async Task Late_answer_is_used_if_rules_need_it()
    {
        var names = await StartLongWait();

        _clock.Advance(TimeSpan.FromSeconds(17));
        _mayAnswer.SetResult();

        Assert.Equal("shop", (await names.WaitAsync(Timeout))?["a"]);
    }

    [Fact]
    public async Task Call_to_the_plugin_ends_the_long_wait()
    {
        var names = await StartLongWait();

        _pluginCalled.SetResult();

        Assert.Null(await names.WaitAsync(Timeout));
    }

    [Fact]
    public async Task Hung_dockerd_delays_the_start_by_20_seconds()
    {
        var names = await StartLongWait();

        _clock.Advance(TimeSpan.FromSeconds(18));

        Assert.Null(await names.WaitAsync(Timeout));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task Wait_is_short_without_rules_or_after_a_call(bool isRequired, bool wasCalled)
    {
        if (wasCalled)
            _pluginCalled.SetResult();
        var names = new StartupNetworkQuery(_dockerd.Socket, _pluginCalled.Task, _clock, _log).Run(isRequired);

        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.Null(await names.WaitAsync(Timeout));
    }

    private async Task<Task<Dictionary<string, string>?>> StartLongWait()
    {
        var names = new StartupNetworkQuery(_dockerd.Socket, _pluginCalled.Task, _clock, _log).Run(isRequired: true);
        _clock.Advance(TimeSpan.FromSeconds(2));
        await _log.Logged.Task.WaitAsync(Timeout);
        return names;
    }

    private sealed class WaitLog() : LoggingAdapterBase(SemanticLogMessageFormatter.Instance)
    {
        public TaskCompletionSource Logged { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override bool IsDebugEnabled => false;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => false;

        public override bool IsErrorEnabled => false;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) =>
            Logged.TrySetResult();
    }
}
