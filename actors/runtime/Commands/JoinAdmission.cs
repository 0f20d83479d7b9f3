using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Macvlan;
using IpvlanActors.Runtime.Nat;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Admits the joins of all runtimes, and holds the <see cref="JoinClaim"/> of each until its outcome is known. It is
/// not an actor, so a join passes no further mailbox, and the claims survive the failure of a network. Thread-safe.
/// </summary>
internal sealed class JoinAdmission
{
    /// <summary>The pause before an actor that has failed is asked for an outcome again.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly CommandContext _context;
    private readonly Task _stopped;
    private readonly HostPorts _ports;
    private readonly MacChooser _macs;
    private readonly Lock _lock = new();

    /// <summary>The joins in the order of their arrival. Changed only under the lock.</summary>
    private volatile Ticket[] _tickets = [];

    /// <param name="stopped">Completes when the node has stopped.</param>
    public JoinAdmission(CommandContext context, Task stopped)
    {
        (_context, _stopped) = (context, stopped);
        _ports = new(context.Node, context.Kernel);
        _macs = new(context, () => Claims);
    }

    /// <summary>A claim ends after the view shows its endpoint, so read the claims before the view.</summary>
    private JoinClaim[] Claims => [.. _tickets.Select(t => t.Claim)];

    /// <summary>Waits for the join's turn, determines and checks its ports and MAC address, and sends it.</summary>
    /// <param name="mac">Null if the endpoint exists already.</param>
    /// <param name="send">Sends the join with the given claim's ports and MAC address.</param>
    public async Task<Result<EndpointState>> Run(
        JoinClaim claim,
        MacRequest? mac,
        Func<JoinClaim, Task<Result<EndpointState>>> send
    )
    {
        var (ticket, mayComplete) = (new Ticket { Claim = claim }, false);
        try
        {
            foreach (var earlier in Add(ticket))
            {
                if (claim.MustFollow(earlier.Claim))
                    await earlier.Returned.Task;
            }

            if (claim.Ports is not null || !claim.Mappings.IsEmpty)
            {
                var resolved = await _ports.Resolve(claim, Claims);
                if (resolved.Refused is { } unavailable)
                    return unavailable;
                ticket.Claim = claim = resolved.Value;
            }

            var (address, refusal) = mac is null
                ? default
                : await _macs.Choose(mac, claim.Name, m => TrySetMac(ticket, m));
            if (refusal is not null)
                return refusal;
            mayComplete = true;
            var result = await send(claim with { Mac = address });
            mayComplete = result.Refusal?.Code == RefusalCodes.OutcomeUnknown;
            return result;
        }
        finally
        {
            if (mayComplete && ticket.Claim is not { Ports: null, Mac: null })
                _ = Abandon(ticket);
            else
                Remove(ticket);
            ticket.Returned.SetResult();
        }
    }

    /// <summary>
    /// Keeps a claim until the endpoint's actor reports the outcome. Waiting for the join's own reply would not do: a
    /// failed actor can lose it, and a write that was reported as failed may have been saved.
    /// </summary>
    private async Task Abandon(Ticket ticket)
    {
        var claim = ticket.Claim = ticket.Claim with { IsAbandoned = true };
        while (!_stopped.IsCompleted)
        {
            try
            {
                await _context.AskNetwork(new AwaitOutcome(claim.Network, claim.Name));
                break;
            }
            catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
            {
                await Task.Delay(RetryDelay);
            }
        }

        Remove(ticket);
    }

    /// <returns>The earlier joins.</returns>
    private Ticket[] Add(Ticket ticket)
    {
        lock (_lock)
        {
            var earlier = _tickets;
            _tickets = [.. earlier, ticket];
            return earlier;
        }
    }

    private void Remove(Ticket ticket)
    {
        lock (_lock)
            _tickets = Array.FindAll(_tickets, t => t != ticket);
    }

    private bool TrySetMac(Ticket ticket, string? mac)
    {
        lock (_lock)
        {
            var claim = ticket.Claim with { Mac = mac };
            var others = Claims.Where(c => MacChooser.ShareSegment(c.Network, claim.Network, _context.Models));
            if (claim.HasMacConflict(others))
                return false;
            ticket.Claim = claim;
            return true;
        }
    }

    private sealed class Ticket
    {
        public required JoinClaim Claim { get; set; }

        /// <summary>Completes when the join's caller has its result, which can be a timeout.</summary>
        public TaskCompletionSource Returned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
