using System.Diagnostics;
using System.Text.Json;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>top</c> command, a live overview of the node. Prints once if there is no terminal.</summary>
internal static class TopCommand
{
    private const string Path = "v1/events";
    private const int DefaultWidth = 120;
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan TrafficInterval = TimeSpan.FromSeconds(2);

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "top",
            "Show a live view of traffic, hosts, networks and routes. Prints once if stdout is not a terminal",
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
        if (response is not NodeCallSuccess)
            return session.ReportError(response);
        model.SetTraffic(await ReadTraffic(session));
        return session.Print(TopRenderer.Render(model, DefaultWidth, int.MaxValue / 2, colours: false));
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
        var trafficTask = ReadTraffic(session);
        while (!screen.Interrupted.IsCancellationRequested)
        {
            if (trafficTask.IsCompleted)
            {
                model.SetTraffic(await trafficTask);
                trafficTask = ReadTraffic(session, TrafficInterval);
            }

            var (width, height) = screen.Size;
            lock (gate)
                screen.Show(TopRenderer.Render(model, width, height, session.HasColours));
            await screen.Wait(RefreshInterval);
            if (streamTask.IsCompleted)
                streamTask = Reconnect(session, model, gate);
        }

        return ExitCode.Success;
    }

    /// <summary>Returns a failure as a gap, because the rest of the screen is still useful.</summary>
    private static async Task<TrafficReport> ReadTraffic(Session session, TimeSpan delay = default)
    {
        await session.Wait(delay);
        var response = await session.Send(HttpMethod.Get, "v1/traffic");
        try
        {
            return response is NodeCallSuccess(var body) ? Session.Read(body, c => c.TrafficReport) : Describe();
        }
        catch (JsonException)
        {
            return Describe();
        }

        TrafficReport Describe() => new([], [$"failed to read the traffic: {Session.DescribeError(response)}"]);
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
