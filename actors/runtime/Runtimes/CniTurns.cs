using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>
/// Keeps a CNI call from changing a network's parent or mode while another is about to join it. Until that join has its
/// addresses, the network would look unused.
/// </summary>
internal sealed class CniTurns
{
    private readonly Lock _lock = new();
    private readonly List<Turn> _turns = [];

    public bool IsJoining(NetworkSpec network)
    {
        lock (_lock)
            return _turns.Exists(t => t.Network == network.Name && t.Change is null);
    }

    /// <summary>Starts a call. It holds nothing until it has a plan.</summary>
    public Turn Begin() => new(this);

    internal sealed class Turn(CniTurns turns) : IDisposable
    {
        /// <summary>The name of the network that this call holds, or null.</summary>
        public string? Network { get; private set; }

        /// <summary>Completes when this call has finished changing the network. Null if it only joins.</summary>
        public TaskCompletionSource? Change { get; private set; }

        /// <summary>Makes a plan once no other call is changing its network, and holds that network.</summary>
        public async Task<CniPlan> Plan(Func<CniPlan> makePlan)
        {
            while (true)
            {
                Task other;
                lock (turns._lock)
                {
                    Dispose();
                    var plan = makePlan();
                    var rival = turns._turns.Find(t => t.Network == plan.Network?.Name && t.Change is not null);
                    if (rival is null)
                        return Hold(plan);
                    other = rival.Change!.Task;
                }

                await other;
            }
        }

        public void Dispose()
        {
            lock (turns._lock)
            {
                turns._turns.Remove(this);
                Change?.SetResult();
                (Network, Change) = (null, null);
            }
        }

        private CniPlan Hold(CniPlan plan)
        {
            if (plan is { Network: { } network } and ({ Differences.IsEmpty: true } or { Change: not null }))
            {
                Network = network.Name;
                Change = plan.Differences.IsEmpty ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);
                turns._turns.Add(this);
            }

            return plan;
        }
    }
}
