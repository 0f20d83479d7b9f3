using System.Net;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Follows the registry for a joining host, because the registry's host can fail during the join.</summary>
/// <param name="contact">The host that the operator named.</param>
/// <param name="first">Its greeting.</param>
internal sealed class ClusterContact(EnrolmentClient client, EndPoint contact, Greeting first, TimeProvider clock)
{
    /// <summary>Covers a failover, and leaves time for the rest of the join.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Stays within <see cref="EnrolmentRateLimit"/>.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1.2);

    private readonly List<EndPoint> _sources = [contact, .. (first.Others ?? []).Select(IPEndPoint.Parse)];

    /// <summary>The latest greeting.</summary>
    public Greeting Greeting { get; private set; } = first;

    /// <summary>The hosts through which the cluster can be joined, as ADDRESS:PORT.</summary>
    public IEnumerable<string> Hosts => Greeting.Others ?? [];

    public Refusal NoRegistry =>
        new(
            RefusalCodes.RegistryUnreachable,
            $"{EnrolmentClient.Format(contact)} cannot reach its cluster's registry. Run 'ipvlanctl cluster status' "
                + "there, and retry when the registry is running."
        );

    /// <summary>Sends an idempotent request, and repeats it while the registry is unreachable or moving.</summary>
    public async Task<Result<PeerResponse>> SendToRegistry(
        Func<string, Task<Result<PeerResponse>>> send,
        CancellationToken deadline
    )
    {
        var started = clock.GetTimestamp();
        while (true)
        {
            Result<PeerResponse> result = Greeting.Registry is { } registry ? await send(registry) : NoRegistry;
            if (!IsTransient(result.Refusal) || clock.GetElapsedTime(started) >= RetryTimeout)
                return result.Refusal is { } refusal ? ExplainTranslation(refusal) : result;
            await Task.Delay(RetryInterval, clock, deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (deadline.IsCancellationRequested)
                return result;
            await Refresh(deadline);
        }
    }

    /// <summary>Adds a likely cause if the cluster answered at an address that it does not list as its own.</summary>
    private Refusal ExplainTranslation(Refusal refusal) =>
        refusal.Code == RefusalCodes.HostUnreachable
        && contact is IPEndPoint
        && !Hosts.Append(Greeting.Registry).Contains($"{contact}")
            ? refusal with
            {
                Text =
                    $"{refusal.Text} The cluster answered at {contact}, but gives its registry's address as "
                    + $"{Greeting.Registry}. If it is behind NAT, see 'Hosts behind NAT' in the manual's cluster.md.",
            }
            : refusal;

    /// <summary>Fetches a new greeting. Hosts that do not respond are tried last from then on.</summary>
    /// <returns>The IP address and port of the host that responded, or null if none did.</returns>
    public async Task<string?> Refresh(CancellationToken deadline)
    {
        foreach (var source in _sources.Distinct().ToList())
        {
            if (await client.Greet(source, deadline) is { Refused: null } greeted)
            {
                Greeting = greeted.Value.Greeting;
                return source is IPEndPoint ? source.ToString() : Greeting.Registry;
            }

            _sources.RemoveAll(source.Equals);
            _sources.Add(source);
        }

        return null;
    }

    public static bool IsTransient(Refusal? refusal) =>
        refusal?.Code
            is RefusalCodes.HostUnreachable
                or RefusalCodes.RegistryUnreachable
                or RefusalCodes.OutcomeUnknown
                or RefusalCodes.NotReady;
}
