using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>A certificate from the cluster into which this host's cluster is about to merge.</summary>
/// <param name="Authority">That cluster's CA certificate.</param>
/// <param name="Hosts">A few of its hosts as ADDRESS:PORT, starting with the registry's.</param>
internal sealed record PreparedMerge(
    Guid Cluster,
    string Authority,
    string Certificate,
    IReadOnlyList<string> Hosts,
    DateTimeOffset Issued
);

/// <summary>
/// Obtains and stores a <see cref="PreparedMerge"/>, and changes to it once the merge has been recorded: in this host's
/// journal if it started the merge, and otherwise in the other cluster's registry.
/// </summary>
internal sealed class MergePreparation(EnrolmentService enrolment)
{
    /// <summary>Longer than the command that could still commit the merge.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

    private EnrolmentStore Store => enrolment.Store;

    /// <summary>Whether the registry and all other hosts are reachable, so that none has started a merge.</summary>
    private bool IsClusterComplete =>
        enrolment.IsRegistered && !enrolment.OtherHosts.Select(m => m.Address).Except(enrolment.ReachableHosts).Any();

    /// <summary>Requests a certificate from another cluster, for this host's present name and key.</summary>
    public async Task<Result<PreparedMerge>> Enrol(string address, string tokenText, CancellationToken deadline)
    {
        var (contact, token) = (EnrolmentChecks.ParseContact(address), JoinToken.Parse(tokenText));
        if ((CheckSettings() ?? contact.Refusal ?? token.Refusal) is { } invalid)
            return invalid;
        var client = new EnrolmentClient(enrolment.Node, token.Value.Pin);
        var greeted = await client.Greet(contact.Value, deadline);
        if (greeted.Refused is { } unreachable)
            return unreachable;
        var cluster = new ClusterContact(client, contact.Value, greeted.Value.Greeting, enrolment.Node.Clock);
        var request = enrolment.CreateJoinRequest(token.Value);
        var issued = await cluster.SendToRegistry(registry => client.Send(registry, request, deadline), deadline);
        if (issued.Refused is { } denied)
            return denied;
        if (issued.Value.IsRetired)
        {
            return new Refusal(
                RefusalCodes.Fenced,
                $"the cluster at {address} has forgotten a host with the ID of {enrolment.Node.HostName}. Run "
                    + "'ipvlanctl cluster leave' on that host, and join it separately."
            );
        }

        var greeting = cluster.Greeting;
        return new PreparedMerge(
            greeting.Cluster,
            greeting.Authority,
            issued.Value.Pem,
            [.. cluster.Hosts.Prepend(greeting.Registry!).Distinct().Take(AddressFollower.MaxSeeds)],
            enrolment.Now
        );
    }

    public bool HasAbsorbed(Guid cluster) =>
        enrolment.Models.Catalogue.Current.Tombstones.All.Contains(new MergedCluster(cluster));

    /// <returns>Null on success.</returns>
    public Refusal? Save(PreparedMerge merge)
    {
        Refusal? busy = null;
        return enrolment.Update(() =>
        {
            if (Store.ReadMerge() is { } other && other.Cluster != merge.Cluster)
                busy = new(RefusalCodes.Busy, $"a merge into {other.Hosts[0]} is in progress. Retry in 2 minutes.");
            else
                Store.SaveMerge(merge);
        }) ?? busy;
    }

    /// <summary>Sends a request to a host of the other cluster, authenticated by the new certificate.</summary>
    public async Task<Result<PeerResponse>> Send(
        PreparedMerge merge,
        string host,
        PeerRequest request,
        CancellationToken cancel
    )
    {
        if (!IPEndPoint.TryParse(host, out _))
            return new Refusal(RefusalCodes.AddressInvalid, $"'{host}' is not a host address.");
        using var authority = X509Certificate2.CreateFromPem(merge.Authority);
        var key = await File.ReadAllTextAsync(Store.KeyPath, CancellationToken.None);
        using var certificate = X509Certificate2.CreateFromPem(merge.Certificate, key);
        var client = new EnrolmentClient(enrolment.Node, JoinToken.GetPin(authority), certificate);
        return await client.Send(host, request, cancel);
    }

    /// <summary>Follows a merge that has been recorded, and discards the certificate of an abandoned one.</summary>
    public async Task<Result<TaskReport>> Check(CancellationToken cancel)
    {
        if (enrolment.Settings.Enrolment is null || Store.ReadMerge() is not { } merge)
            return TaskReport.Healthy;
        if (enrolment.ClusterId == merge.Cluster || (!IsClusterComplete && await IsRecorded(merge, cancel)))
        {
            await enrolment.Reconnect($"this host is changing to the CA of the cluster at {merge.Hosts[0]}.", () =>
                Store.ApplyMerge(merge)
            );
        }
        else if (IsAbandoned(merge))
        {
            File.Delete(Store.MergePath);
        }

        return TaskReport.Healthy;
    }

    /// <summary>Returns whether the command ended without a commit, or the opposite merge took place.</summary>
    private bool IsAbandoned(PreparedMerge merge) =>
        (IsClusterComplete && (enrolment.Now - merge.Issued).Duration() > Lifetime) || HasAbsorbed(merge.Cluster);

    private async Task<bool> IsRecorded(PreparedMerge merge, CancellationToken cancel)
    {
        var request = new PeerRequest(PeerRequest.CheckMerge) { Cluster = enrolment.ClusterId };
        var responses = await Task.WhenAll(merge.Hosts.Select(host => Send(merge, host, request, cancel)));
        return responses.Any(r => r is { Refused: null, Value.IsMerged: true });
    }

    private Refusal? CheckSettings() =>
        enrolment.Settings.Kubernetes is null
            ? enrolment.CheckEnrolled()
            : new(
                RefusalCodes.ConfigurationInvalid,
                "Kubernetes nodes cannot change to another CA, because their Secret holds this one. Run the merge on "
                    + "a host of the other cluster."
            );
}
