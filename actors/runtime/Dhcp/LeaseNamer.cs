using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>
/// Tells the server the host name of a container that was identified only after it had got its lease, by renewing the
/// lease with that name. A server that reserves another address for the name refuses. The lease is then confirmed
/// without the name, and the reservation is reported.
/// </summary>
internal sealed class LeaseNamer(HostNetworkActor network, NodeContext node, DhcpClient client)
{
    /// <summary>The server's refusal of each endpoint's name. After a restart, the name is tried again.</summary>
    private readonly Dictionary<EndpointId, string> _refusals = [];

    private readonly LeaseBackoff _backoff = new(node.Clock);
    private bool _isRenewing;

    /// <summary>Starts the renewals that are due, and updates the health conditions.</summary>
    public void Check()
    {
        var unnamed = FindUnnamed().ToList();
        foreach (var ended in _refusals.Keys.Except(unnamed.Select(u => u.Endpoint.Endpoint)).ToList())
            _refusals.Remove(ended);
        node.ReadModels.Reported.Set(
            $"{HealthCodes.ReservationUnused} {network.Id}",
            [
                .. from item in unnamed
                let id = item.Endpoint.Endpoint
                where _refusals.ContainsKey(id)
                orderby id
                select LeaseConditions.ReservationUnused(item.Endpoint.Names.Container, item.Named, _refusals[id]),
            ]
        );

        var due = unnamed.FindAll(u => !_refusals.ContainsKey(u.Endpoint.Endpoint));
        if (due.Count == 0)
            _backoff.Reset();
        else if (!_isRenewing && _backoff.Remaining == TimeSpan.Zero)
            _ = SendNames(due);
    }

    private IEnumerable<Unnamed> FindUnnamed() =>
        from held in network.PendingState.GetLeases()
        let endpoint = node.View.Current.Endpoints.GetValueOrDefault(held.Endpoint)
        where endpoint is not null
        let identity = LeaseRules.FindLateIdentity(held.Lease, endpoint, node.HostName)
        where identity is not null
        select new Unnamed(endpoint, held.Lease, held.Lease with { Client = identity });

    private async ActorTask SendNames(List<Unnamed> due)
    {
        _isRenewing = true;
        var renewals = await Renew(due.Select(u => u.Named));
        var refused = new List<Lease>();
        foreach (var ((endpoint, lease, named), renewal) in due.Zip(renewals))
        {
            if (renewal.Term is { } term)
            {
                var hostName = named.Client.HostName;
                _ = network.Execute(new RenewLease(node.Now(), lease, term) { HostName = hostName });
                network.Log.Warning(
                    "container {Container} was identified only after it had leased {Address}. If the DHCP server "
                        + "reserves an address for its client identifier, set the driver option dhcp_name={Name}",
                    endpoint.Names.Container,
                    lease.Address.Address,
                    endpoint.Names.Container
                );
            }
            else if (renewal.Loss is { } refusal)
            {
                _refusals[endpoint.Endpoint] = refusal;
                refused.Add(lease);
            }
        }

        if (renewals.Any(r => r is { Term: null, Loss: null }))
            _backoff.RecordFailure(isUnanswered: false); // The longer delays, because nothing waits for the name.
        foreach (var renewal in await Renew(refused))
        {
            if (renewal.Term is { } term)
                _ = network.Execute(new RenewLease(node.Now(), renewal.Lease, term));
            else if (renewal.Loss is { } loss)
                _ = network.Execute(new LoseLease(node.Now(), renewal.Lease, loss));
        }

        _isRenewing = false;
        Check();
    }

    /// <summary>Returns one finished renewal per lease. If the parent is unusable, none has a result.</summary>
    private async ActorTask<ImmutableArray<LeaseRenewal>> Renew(IEnumerable<Lease> leases)
    {
        var now = node.Clock.GetUtcNow();
        ImmutableArray<LeaseRenewal> renewals =
        [
            .. leases.Select(lease => new LeaseRenewal(lease, hasLink: true, DhcpClient.NewTransaction(), now)),
        ];
        if (!renewals.IsEmpty && network.PendingState.Parent is { } parent)
            await network.WaitFor(client.Renew(parent.Name, renewals), e => new(RefusalCodes.LeaseFailed, e.Message));
        return renewals;
    }

    /// <param name="Named">The lease with the container's host name.</param>
    private sealed record Unnamed(EndpointState Endpoint, Lease Lease, Lease Named);
}
