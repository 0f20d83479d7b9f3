using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated.Traffic;

/// <summary>
/// Watches flows during a round, to find effects that have passed by the next check. Allowed TCP connections stay open,
/// idle or busy, and forbidden datagrams are sent continuously. A flow is dropped once a step changes its prediction.
/// </summary>
internal sealed class FlowWatch(Prober prober) : IDisposable
{
    private const int FlowsOfEachKind = 12;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(40);

    private readonly List<Watched> _flows = [];

    /// <summary>The TCP connections that are kept open.</summary>
    public IEnumerable<Flow> Open => _flows.Select(w => w.Flow).Where(f => !f.IsUdp);

    /// <param name="predictions">Predictions that real packets have just confirmed.</param>
    public async Task Start(Dictionary<Flow, bool> predictions)
    {
        // Flows that pass through a host's own rules come first.
        var flows = predictions
            .Keys.Where(f => f.Size == FlowModel.SmallSize && !f.IsToService)
            .OrderBy(f => f.From.Network.Length > 0 && f.To.Network.Length > 0)
            .ToList();
        var allowed = flows.Where(f => !f.IsUdp && predictions[f]).Take(FlowsOfEachKind);
        var forbidden = flows.Where(f => f.IsUdp && !predictions[f]).Take(FlowsOfEachKind);
        foreach (var (index, flow) in allowed.Concat(forbidden).Index())
        {
            var socket = KernelHost.RunInNamespace(flow.From.Party.Space, () => Prober.Open(flow));
            var watched = new Watched(flow, socket, prober.NextNumber(), IsBusy: flow.IsUdp || index % 2 == 0);
            _flows.Add(watched);
            if (!await Prober.Connect(socket, flow))
                Drop(w => w == watched);
            else if (watched.IsBusy)
                watched.Work = Repeat(watched);
        }
    }

    public void Update(Dictionary<Flow, bool> predictions) =>
        Drop(w => !predictions.TryGetValue(w.Flow, out var passes) || passes == w.Flow.IsUdp);

    /// <summary>Stops watching, and returns the connections that broke and the datagrams that arrived.</summary>
    public async Task<IEnumerable<Violation>> Finish()
    {
        _flows.ForEach(w => w.IsEnding = true);
        var violations = await Task.WhenAll(_flows.Select(Judge));
        Dispose();
        return violations.OfType<Violation>();
    }

    public void Dispose() => Drop(_ => true);

    private async Task<Violation?> Judge(Watched watched)
    {
        var isIntact = await Task.WhenAll(watched.Work) is [true];
        if (watched.Flow.IsUdp)
        {
            return prober.HasArrived(watched.Number, watched.Flow)
                ? new("leaked", $"{watched.Flow} arrived during the round")
                : null;
        }

        return isIntact && await Echoes(watched)
            ? null
            : new("interrupted", $"the {(watched.IsBusy ? "busy" : "idle")} connection for {watched.Flow} broke");
    }

    private static async Task<bool> Repeat(Watched watched)
    {
        var payload = BitConverter.GetBytes(watched.Number);
        for (; !watched.IsEnding; await Task.Delay(Interval))
        {
            if (watched.Flow.IsUdp)
                await Prober.Try(Interval, async token => await watched.Socket.SendAsync(payload, token) > 0);
            else if (!await Echoes(watched))
                return false;
        }

        return true;
    }

    private static Task<bool> Echoes(Watched watched) =>
        Prober.Echoes(watched.Socket, watched.Flow, watched.Number, Machine.ScaleTimeout(8));

    private void Drop(Predicate<Watched> isObsolete)
    {
        foreach (var watched in _flows.FindAll(isObsolete))
        {
            watched.IsEnding = true;
            watched.Socket.Close(0); // A lingering connection would keep its namespace alive.
        }

        _flows.RemoveAll(isObsolete);
    }

    private sealed record Watched(Flow Flow, Socket Socket, long Number, bool IsBusy)
    {
        public bool IsEnding { get; set; }

        public Task<bool> Work { get; set; } = Task.FromResult(true);
    }
}
