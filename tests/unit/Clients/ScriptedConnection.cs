using System.Globalization;
using IpvlanActors.Client.Connections;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>A cluster without a registry, whose hosts' journals consist of a number of joins.</summary>
internal sealed class ScriptedConnection : IConnection
{
    public const int PageSize = 10;
    public static readonly string First = new('a', 32);
    public static readonly string Second = new('b', 32);

    private int _served;
    private int _waiting;

    public System.Collections.Concurrent.ConcurrentDictionary<string, int> Joins { get; } = new() { [First] = 0 };

    /// <summary>Replaces the reply to a request, unless it returns null.</summary>
    public Func<Wire.Request, Wire.Reply?> Intercept { get; set; } = _ => null;

    /// <summary>The number of events that were sent.</summary>
    public int Served => Volatile.Read(ref _served);

    /// <summary>The number of long polls that wait for an event.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    public bool IsDisposed { get; private set; }

    public static Wire.Reply Refuse(string code) =>
        new()
        {
            Refused = new()
            {
                Reasons =
                {
                    new Wire.Reason { Code = code, Text = "refused." },
                },
            },
        };

    public async Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
    {
        await Task.Yield();
        if (Intercept(request) is { } intercepted)
            return intercepted;
        if (request.List is not null)
        {
            var hosts = Joins.Keys.Select(id => new Wire.Item
            {
                Kind = 2,
                Host = new() { Id = id },
            });
            return new Wire.Reply { Page = new() { Items = { hosts } } };
        }

        if (request.Follow is { Registry: true })
            return Refuse("request-unknown");
        if (request.Follow is not null)
            return new Wire.Reply { News = await Follow(request.Host, request.Follow, cancel) };
        await Task.Delay(timeout, cancel);
        throw new Akka.Actor.AskTimeoutException("no reply");
    }

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }

    private async Task<Wire.News> Follow(string host, Wire.Follow follow, CancellationToken cancel)
    {
        var after = follow.Events == "" ? Joins[host] : int.Parse(follow.Events, CultureInfo.InvariantCulture);
        Interlocked.Increment(ref _waiting);
        try
        {
            while (follow.WaitMs > 0 && Joins[host] <= after)
                await Task.Delay(10, cancel);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        var count = Math.Min(PageSize, Joins[host] - after);
        Interlocked.Add(ref _served, count);
        var events = Enumerable
            .Range(after + 1, count)
            .Select(n => new Wire.Event
            {
                Cursor = $"{n}",
                SequenceNr = n,
                Name = "EndpointJoined",
            });
        return new()
        {
            HostId = host,
            Events = { events },
            EventsMark = $"{after + count}",
            More = count == PageSize,
        };
    }
}
