using System.Diagnostics;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>top</c> command, a live overview of the node. Prints once if there is no terminal.</summary>
internal static class TopCommand
{
    private const string Path = "v1/events";
    private const int WidthOfPaper = 120;
    private static readonly TimeSpan Frame = TimeSpan.FromMilliseconds(500);

    public static Verb Build(Globals globals) =>
        new Verb(
            "top",
            "Show a live view of hosts, networks, endpoints and routes. Prints once if stdout is not a terminal",
            "ipvlanctl top"
        ).Does(globals, s => s.Json ? Dump(s)
            : s.Around.Terminal() is null ? Once(s)
            : Live(s));

    /// <summary>Prints one line of JSON per state item.</summary>
    private static async Task<int> Dump(Session session)
    {
        var answer = await session.Follow($"{Path}?only=state&follow=false", null, item =>
        {
            if (item.EventType == EventNames.State)
                session.Out.WriteLine(PrintableText.Escape(item.Data));
        });
        return answer is Answered ? ExitCode.Done : session.Complain(answer);
    }

    private static async Task<int> Once(Session session)
    {
        var picture = new NodePicture(Seconds);
        var answer = await session.Follow($"{Path}?only=state&follow=false", null, picture.Take);
        return answer is Answered
            ? session.Print(TopText.Draw(picture, WidthOfPaper, int.MaxValue / 2, colours: false))
            : session.Complain(answer);
    }

    private static async Task<int> Live(Session session)
    {
        var (picture, gate) = (new NodePicture(Seconds), new Lock());
        var following = Follow(session, picture, gate);
        if (
            await Task.WhenAny(following, Task.Delay(Frame, CancellationToken.None)) == following
            && await following is { } first
        )
        {
            return session.Complain(first);
        }

        using var screen = new Screen(session.Around);
        while (!screen.Ended.IsCancellationRequested)
        {
            var (width, height) = screen.Size;
            lock (gate)
                screen.Show(TopText.Draw(picture, width, height, session.HasColours));
            await screen.Wait(Frame);
            if (following.IsCompleted)
                following = Return(session, picture, gate);
        }

        return ExitCode.Done;
    }

    private static async Task<Answer?> Return(Session session, NodePicture picture, Lock gate)
    {
        lock (gate)
            picture.IsStale = true;
        await session.ComeBack();
        return await Follow(session, picture, gate);
    }

    private static async Task<Answer?> Follow(Session session, NodePicture picture, Lock gate)
    {
        var answer = await session.Follow(Path, null, item =>
        {
            lock (gate)
                picture.Take(item);
        });
        return answer is Answered ? null : answer;
    }

    private static double Seconds() => Stopwatch.GetTimestamp() / (double)Stopwatch.Frequency;
}
