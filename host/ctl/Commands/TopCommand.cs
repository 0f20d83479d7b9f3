using System.Diagnostics;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>top</c> command, a live overview of the node. Prints once if there is no terminal.</summary>
internal static class TopCommand
{
    private const string Path = "v1/events";
    private const int DefaultWidth = 120;
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(500);

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "top",
            "Show a live view of hosts, networks, endpoints and routes. Prints once if stdout is not a terminal",
            "ipvlanctl top"
        ).WithAction(globals, s => s.Json ? WriteJson(s)
            : s.Environment.Terminal() is null ? RunOnce(s)
            : RunLive(s));

    /// <summary>Prints the current state as one line of JSON per item, such as a host, network or route.</summary>
    private static async Task<int> WriteJson(Session session)
    {
        var response = await session.Follow($"{Path}?only=state&follow=false", null, item =>
        {
            if (item.EventType == EventNames.State)
                session.Out.WriteLine(PrintableText.Escape(item.Data));
        });
        return response is NodeCallSuccess ? ExitCode.Success : session.ReportError(response);
    }

    private static async Task<int> RunOnce(Session session)
    {
        var model = new TopViewModel(GetMonotonicSeconds);
        var response = await session.Follow($"{Path}?only=state&follow=false", null, model.Apply);
        return response is NodeCallSuccess
            ? session.Print(TopRenderer.Render(model, DefaultWidth, int.MaxValue / 2, colours: false))
            : session.ReportError(response);
    }

    private static async Task<int> RunLive(Session session)
    {
        var (model, gate) = (new TopViewModel(GetMonotonicSeconds), new Lock());
        var streamTask = Follow(session, model, gate);
        if (
            await Task.WhenAny(streamTask, Task.Delay(RefreshInterval, CancellationToken.None)) == streamTask
            && await streamTask is { } failure
        )
        {
            return session.ReportError(failure);
        }

        using var screen = new Screen(session.Environment);
        while (!screen.Interrupted.IsCancellationRequested)
        {
            var (width, height) = screen.Size;
            lock (gate)
                screen.Show(TopRenderer.Render(model, width, height, session.HasColours));
            await screen.Wait(RefreshInterval);
            if (streamTask.IsCompleted)
                streamTask = Reconnect(session, model, gate);
        }

        return ExitCode.Success;
    }

    private static async Task<NodeCallResult?> Reconnect(Session session, TopViewModel model, Lock gate)
    {
        lock (gate)
            model.IsStale = true;
        await session.WaitBeforeReconnect();
        return await Follow(session, model, gate);
    }

    private static async Task<NodeCallResult?> Follow(Session session, TopViewModel model, Lock gate)
    {
        var response = await session.Follow(Path, null, item =>
        {
            lock (gate)
                model.Apply(item);
        });
        return response is NodeCallSuccess ? null : response;
    }

    private static double GetMonotonicSeconds() => Stopwatch.GetTimestamp() / (double)Stopwatch.Frequency;
}
