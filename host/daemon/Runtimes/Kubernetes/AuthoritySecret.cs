using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Enrolment;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>
/// Backs the CA key up in a Secret, and restores it on a registry host that lacks it. Without it, a cluster that lost
/// all voters at once could never admit another node.
/// </summary>
internal sealed class AuthoritySecret(EnrolmentService enrolment, KubernetesApi api, RecordStore store)
{
    private const string Name = "ipvland-ca";
    private const string Key = "ca.key";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(5);

    private long? _checkedAt;

    public Job Job =>
        new(Name, Run)
        {
            Interval = TimeSpan.FromSeconds(2),
            DescribeFailure = e =>
                HealthCondition.Warning(HealthCodes.CaKey, $"failed to use the Secret {Name}: {e.Message}"),
            ToleratedFailures = 1,
        };

    private string Path => $"api/v1/namespaces/{api.Namespace}/secrets/{Name}";

    private async Task Run(CancellationToken stop)
    {
        var (files, clock) = (enrolment.Store, enrolment.Node.Clock);
        if (
            enrolment.Models is not { Hold: null, Cluster.Current.IsRegistryHere: true }
            || enrolment.Node.IsExcludedFromVoting
            || (_checkedAt is { } time && clock.GetElapsedTime(time) < CheckInterval)
            || store.Current?.Authority != enrolment.GetPin()
        )
        {
            return;
        }

        var stored = (string?)(await api.Get(Path, stop))["data"]?[Key];
        if (files.HasAuthorityKey)
        {
            var key = Convert.ToBase64String(await File.ReadAllBytesAsync(files.AuthorityKeyPath, stop));
            if (key != stored)
                await api.Patch(Path, new() { ["data"] = new JsonObject { [Key] = key } }, stop);
            _checkedAt = clock.GetTimestamp();
        }
        else if (stored is not null)
        {
            var pem = Encoding.UTF8.GetString(Convert.FromBase64String(stored));
            if (enrolment.AuthorityKey.Install(pem, []) is { } refusal)
                throw new InvalidOperationException(refusal.Text);
            enrolment.Log.Info("restored the CA key from the Secret {Name}", Name);
        }
    }
}
