using System.Net;
using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Creates or joins a cluster. Runs within <see cref="EnrolmentService.RunExclusive"/>.</summary>
internal sealed class NodeEnrolment(EnrolmentService enrolment, KubernetesApi api)
{
    private const int MaxContacts = 3;
    private const int MaxProbedNodes = 100;

    /// <inheritdoc cref="NodeLifecycle.FailedContacts"/>
    public ImmutableHashSet<Guid> FailedContacts { get; private set; } = [];

    public async Task<Result<Done>> Found(CancellationToken deadline) =>
        (
            EnrolmentChecks.CheckSettings(enrolment)
            ?? await CheckNoClusterRuns(deadline)
            ?? await new InitClusterCommand(enrolment, null).Create(deadline)
        )
            is { } refusal
            ? refusal
            : Done.Instance;

    /// <summary>Exchanges the pod's token for a join token, with a host that the recorded CA vouches for.</summary>
    public async Task<Result<Done>> Join(
        ClusterRecord record,
        ImmutableArray<RecordedHost> contacts,
        CancellationToken deadline
    )
    {
        var client = new EnrolmentClient(enrolment.Node, record.Authority);
        var request = new PeerRequest(PeerRequest.AdmitNode, enrolment.Node.HostName, api.Credentials.EnrolmentToken);
        var failures = new List<Refusal>();
        FailedContacts = [];
        foreach (var host in contacts.Shuffle().OrderByDescending(h => h.Id == record.Registry).Take(MaxContacts))
        {
            var response = await client.Send(host.Address, request, deadline);
            if (response.Refusal is not { } refusal)
                return await new JoinClusterCommand(enrolment, new(host.Address, response.Value.Token)).Join(deadline);
            FailedContacts = FailedContacts.Add(host.Id);
            failures.Add(refusal);
        }

        return failures.OrderBy(f => f.Code == RefusalCodes.HostUnreachable).First();
    }

    /// <summary>Finds hosts that have yet to record their cluster, as after the ConfigMap was deleted.</summary>
    private async Task<Refusal?> CheckNoClusterRuns(CancellationToken deadline)
    {
        var nodes = await api.Get($"{KubernetesApi.Nodes}?limit={MaxProbedNodes}", deadline);
        var probes =
            from node in nodes["items"]?.AsArray() ?? []
            from address in node["status"]?["addresses"]?.AsArray() ?? []
            where (string?)address["type"] == "InternalIP"
            select Probe((string)node["metadata"]!["name"]!, IPAddress.Parse((string)address["address"]!));
        return (await Task.WhenAll(probes)).FirstOrDefault(refusal => refusal is not null);

        async Task<Refusal?> Probe(string name, IPAddress address)
        {
            var (self, port) = (enrolment.Node.HostName, enrolment.Settings.Port);
            var open =
                name == self ? null : await EnrolmentClient.Connect(self, new IPEndPoint(address, port), deadline);
            if (open is not { Refused: null })
                return null;
            open.Value.Dispose();
            return new(
                RefusalCodes.AlreadyMember,
                $"Node {name} listens on port {port}, so it has a cluster that it has not recorded yet. If this "
                    + "persists, check the log of its ipvland pod."
            );
        }
    }
}
