using Google.Protobuf.Collections;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Maps client protocol requests to commands. Each command adds its own binding in a module initializer, which runs
/// before any other code of this assembly.
/// </summary>
internal static class ClientCommands
{
    /// <summary>The maximum number of events or items per reply. More would rarely fit in one message.</summary>
    private const int MaxLimit = 100;

    private static readonly Dictionary<Wire.Request.AskOneofCase, Binding> Bindings = [];

    /// <summary>Returns the binding for a request, or null if the request is not a command.</summary>
    public static Binding? Find(Wire.Request request) => Bindings.GetValueOrDefault(request.AskCase);

    public static void Add<TReply>(
        Wire.Request.AskOneofCase kind,
        Func<Wire.Request, NodeCommand<TReply>> read,
        Func<TReply, Wire.Reply> write
    )
        where TReply : notnull => Add(kind, read, (reply, _, _) => write(reply));

    public static void Add<TReply>(
        Wire.Request.AskOneofCase kind,
        Func<Wire.Request, NodeCommand<TReply>> read,
        Func<TReply, Wire.Request, IContainerModels, Wire.Reply> write
    )
        where TReply : notnull =>
        Bindings.Add(kind, new(read, (reply, request, models) => write((TReply)reply, request, models)));

    /// <summary>
    /// Maps a watch request. A request for events "from now" does not wait, so that the client gets a cursor
    /// immediately. Without a cursor, a lost reply would make it miss events.
    /// </summary>
    public static WatchCommand FromProto(Wire.Follow f) =>
        new()
        {
            Events = f.HasEvents ? f.Events : null,
            IncludesRetained = f.Retained,
            State = f.HasState ? f.State : null,
            Network = f.Network,
            Endpoint = f.Endpoint,
            Range = new(
                f.HasSinceMs ? FromWire.ToTimestamp(f.SinceMs) : null,
                f.HasUntilMs ? FromWire.ToTimestamp(f.UntilMs) : null
            ),
            Kinds = [.. f.Kinds.Where(k => k <= byte.MaxValue).Select(k => (StateItemKind)k).Distinct()],
            Limit = f.Limit is > 0 and < MaxLimit ? (int)f.Limit : MaxLimit,
            Wait =
                f.HasEvents && f.Events == WatchCommand.Now
                    ? TimeSpan.Zero
                    : TimeSpan.FromMilliseconds(Math.Min(f.WaitMs, WatchCommand.MaxWait.TotalMilliseconds)),
        };

    public static NetworkRequest FromProto(Wire.CreateNetwork n) =>
        new()
        {
            Name = n.Name,
            Subnets = [.. n.Subnets],
            Gateways = [.. n.Gateways],
            Ranges = [.. n.IpRanges],
            AuxAddresses = [.. n.AuxAddresses.Select(p => KeyValuePair.Create(p.Key, p.Value))],
            Internal = n.Internal,
            Ipv4 = !n.NoIpv4,
            Options = ToSortedDictionary(n.Options),
            Labels = ToSortedDictionary(n.Labels),
        };

    public static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;

    /// <summary>Builds a sorted dictionary. The last value wins for duplicate keys.</summary>
    private static ImmutableSortedDictionary<string, string> ToSortedDictionary(RepeatedField<Wire.Pair> pairs) =>
        ImmutableSortedDictionary<string, string>
            .Empty.WithComparers(StringComparer.Ordinal)
            .SetItems(pairs.Select(p => KeyValuePair.Create(p.Key, p.Value)));

    internal sealed record Binding(
        Func<Wire.Request, INodeCommand> Read,
        Func<object, Wire.Request, IContainerModels, Wire.Reply> Write
    );
}
