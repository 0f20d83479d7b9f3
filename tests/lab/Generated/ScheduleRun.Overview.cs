using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of what the page and the support bundle show about a cluster without faults.
internal sealed partial class ScheduleRun
{
    private async Task CheckOverview()
    {
        var host = Members[Rounds % Members.Count];
        await Require("overview", Bound.Review, () => FindWrongHost(host));
        await Require("overview", Bound.Review, () => FindWrongBundle(host));
    }

    private async Task<string?> FindWrongHost(FaultyHost host)
    {
        var cluster = await host.Ctl.Cluster();
        var certificates = await Get<IReadOnlyList<HostCertificate>>(host, "v1/cluster/certificates");
        var wrong = Members.Find(m =>
            cluster.Members.SingleOrDefault(row => row.Host == m.Name) is not { Version.Length: > 0 } row
            || (row.Role == "registry") != (row.Address == cluster.Registry)
            || (cluster.Voters.Count > 1 && (row.Role.Length > 0) != cluster.Voters.Contains(m.Name))
            || certificates.SingleOrDefault(c => c.Host == m.Name)?.Expires is null
        );
        return wrong is null ? null : $"{host.Name} lacks the role, version or certificate of {wrong.Name}";
    }

    /// <summary>Open connections between containers must be listed, and ready containers have counters.</summary>
    private async Task<string?> FindUnlistedTraffic(FaultyHost host)
    {
        var direct = _watch.Open.Where(f =>
            f is { From.Network.Length: > 0, To.Network.Length: > 0 } && f.Dialled.Address.Equals(f.To.Address)
        );
        foreach (var flow in direct.Where(f => !IsMachine(f.From.Party) && !IsMachine(f.To.Party)).Take(3))
        {
            var report = await Get<FlowReport>(host, $"v1/flows?from={flow.From.Address}&to={flow.To.Address}");
            if (!report.Flows.Any(f => f.Port == flow.Port && f.Connections > 0))
                return $"{host.Name} does not list {flow}. {string.Join(' ', report.Gaps)}";
            Count("listed flows", 1);
        }

        var counted = (await host.Ctl.Traffic()).Endpoints.Select(e => e.Id).ToHashSet();
        var ready = (await Task.WhenAll(Members.Select(m => m.Ctl.Endpoints()))).SelectMany(e => e);
        return ready.FirstOrDefault(e => e is { Ready: true, Name: not "@host" } && !counted.Contains(e.Id)) is { } lost
            ? $"{host.Name} has no counters for {lost.Name}"
            : null;

        bool IsMachine(Party party) => _model.Machines.Contains(party);
    }

    private static async Task<string?> FindWrongBundle(FaultyHost host)
    {
        var (daemon, file) = (host.Daemon, $"{host.Daemon.ConfigFile}.{Guid.NewGuid():N}.tar.gz");
        string[] command = ["support-bundle", "--out", file, "--data", daemon.Data, "--config", daemon.ConfigFile];
        (await host.Lab.Namespace.Run([host.Ctl.Program, "--socket", daemon.Socket, .. command])).EnsureSuccess();
        var text = (await Shell.Run("tar", ["-xOzf", file])).EnsureSuccess().Out;
        File.Delete(file);
        return Regex.IsMatch(text, "PRIVATE KEY-+\n|ipvl1-[0-9a-f]{64}") ? $"the bundle of {host.Name} has a secret"
            : text.Contains((await host.Ctl.Status()).HostId, StringComparison.Ordinal) ? null
            : $"the bundle of {host.Name} lacks its host ID";
    }
}
