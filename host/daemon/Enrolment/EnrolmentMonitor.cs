using System.Net;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Identity;

namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Runs the background work of enrolment, and reports its failures as health conditions.</summary>
internal sealed class EnrolmentMonitor(EnrolmentService enrolment)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(64);

    /// <summary>The cluster state at the last offer to be the standby. A change may have removed a holder.</summary>
    private (string? Registry, long Removals, int Revocations, int Voters, string? Authority) _offered;

    /// <summary>Returns why a host that is meant to join a cluster must not allocate yet, or null.</summary>
    public static Refusal? GetFence(DaemonSettings settings) =>
        settings switch
        {
            { IsUnresolvedCopy: true } => new(
                RefusalCodes.Fenced,
                $"address allocation is suspended: this host is a copy of {settings.Identity.CopyOf}, with the same "
                    + "name and machine ID. To run it as a separate host, give it its own ipvland.host.name and "
                    + "certificate. If the original is permanently gone, delete "
                    + $"{Path.Combine(settings.Data, IdentityRecord.FileName)} to take its place. Then restart ipvland."
            ),
            { Identity.Unenrolled: { } cause, Enrolment: null, ManualSetting: null } => new(
                RefusalCodes.Fenced,
                $"address allocation is suspended: {cause}, and it now has a new identity. To join the cluster, run "
                    + "'ipvlanctl cluster token create' on one of its hosts and the printed command here. To stay "
                    + "standalone, run 'ipvlanctl cluster leave --force'."
            ),
            { JoinFile: not null, Enrolment: null, Kubernetes: not null } => new(
                RefusalCodes.Fenced,
                "address allocation is suspended until this node has joined the cluster, which it does automatically."
            ),
            { JoinFile: { } file, Enrolment: null } => new(
                RefusalCodes.Fenced,
                $"address allocation is suspended until this host joins a cluster. Provide {file}, or run "
                    + "'ipvlanctl cluster init' if this is the first host."
            ),
            _ => null,
        };

    /// <summary>
    /// Returns an error if the journal belongs to a member of a cluster, but the host has nothing to connect with.
    /// </summary>
    public static Refusal? CheckKeys(DaemonSettings settings, HostState host) =>
        settings is { Enrolment: null, ManualSetting: null, Kubernetes: null, JoinFile: null }
        && IPAddress.IsLoopback(settings.Bind)
        && host.Cluster?.Members is { Length: > 1 } members
        && members.FirstOrDefault(m => m.Host == host.Id) is { } self
        && IPEndPoint.TryParse(self.Address, out var address)
        && !IPAddress.IsLoopback(address.Address)
            ? new(
                RefusalCodes.Fenced,
                $"this host's cluster keys are missing: its journal is that of cluster member {self.Name}, but "
                    + $"{Path.Combine(settings.Data, EnrolmentStore.FolderName)} has none. Restore a backup from "
                    + "'journal backup --all', or that directory, or the host's configuration if it used files. "
                    + $"Without any, run 'ipvlanctl cluster token create --replace {self.Name}' on the registry's host "
                    + "and the printed command here."
            )
            : null;

    public void Start(JobRunner jobs)
    {
        var renewal = new CertificateRenewal(enrolment);
        jobs.Start(CreateJob(HealthCodes.AddressMissing, "update the cluster address", FollowAddress));
        jobs.Start(CreateJob(HealthCodes.CaKey, "copy the CA key", CopyKey));
        jobs.Start(CreateJob(HealthCodes.CertificateRenewal, "renew the certificate", renewal.Check));
        jobs.Start(CreateJob(HealthCodes.MergeFailed, "follow a merge", new MergePreparation(enrolment).Check));
        if (enrolment.Settings.Kubernetes is null) // A Kubernetes node joins with its pod's token.
            jobs.Start(CreateJob(HealthCodes.JoinFailed, "join the cluster", JoinFromFile));
    }

    /// <summary>Repeats a task. Backs off after failures, until the settings change or the clock is set.</summary>
    private Job CreateJob(string code, string action, Func<CancellationToken, Task<Result<TaskReport>>> task)
    {
        return new(code, Run)
        {
            Interval = Interval,
            RetryDelay = Interval,
            MaxRetryDelay = MaxRetryDelay,
            RetryTrigger = () => Task.WhenAny(enrolment.Daemon.NextSettingsChange, WaitForClockStep()),
            ToleratedFailures = 1, // A single failure is normal while the registry moves.
            DescribeFailure = e => HealthCondition.Warning(code, $"failed to {action}: {e.Message}"),
        };

        async Task Run(CancellationToken stop)
        {
            var result = await enrolment.RunExclusive(task, stop).WaitAsync(stop);
            if (result.Refused is { } refused)
                throw new InvalidOperationException(string.Join(' ', refused.Reasons.Select(r => r.Text)));
            enrolment.Models.Reported.Set(code, result.Value.Condition is { } condition ? [condition] : []);
        }
    }

    /// <summary>Completes when the clock is set, or after the longest retry delay.</summary>
    private async Task WaitForClockStep()
    {
        var steps = new ClockSteps(enrolment.Node.Clock);
        while (!steps.Detect() && steps.SteadyFor < MaxRetryDelay)
            await Task.Delay(Interval, enrolment.Node.Clock);
    }

    private async Task<Result<TaskReport>> FollowAddress(CancellationToken _)
    {
        var address = new AddressFollower(enrolment);
        return address.UpdateSeeds() is { } failure ? failure : new TaskReport(await address.Check());
    }

    private async Task<Result<TaskReport>> CopyKey(CancellationToken cancel)
    {
        if (enrolment.Settings.Enrolment is null)
            return TaskReport.Healthy;
        if (enrolment.AuthorityKey.IsNeededHere)
        {
            if (await enrolment.AuthorityKey.Fetch(cancel) is { } missing)
                return missing;
            await enrolment.AuthorityKey.FindOtherHolders(cancel);
            return TaskReport.Healthy;
        }

        if (enrolment.Node.IsExcludedFromVoting && enrolment.Store.HasAuthorityKey)
        {
            return new TaskReport(
                HealthCondition.Warning(
                    HealthCodes.CaKey,
                    "this host is excluded from voting, but still has the CA key from before",
                    "Check that 'ipvlanctl cluster ca status' lists another host, then delete "
                        + $"{enrolment.Store.AuthorityKeyPath}."
                )
            );
        }

        var catalogue = enrolment.Models.Catalogue.Current;
        var state = (
            enrolment.Registry,
            catalogue.Tombstones.HostRemovals.Sum(r => (long)r.Value),
            catalogue.Revoked.Count,
            enrolment.Node.View.Current.Host.Voters.Length,
            enrolment.Daemon.Credentials?.Authorities[0].Thumbprint
        );
        if (state != _offered && enrolment.IsRegistered)
        {
            if (await enrolment.AuthorityKey.Fetch(cancel) is { } failure)
                return failure;
            _offered = state;
        }

        return TaskReport.Healthy;
    }

    private async Task<Result<TaskReport>> JoinFromFile(CancellationToken cancel)
    {
        if (enrolment.Settings is not { JoinFile: { } file, Enrolment: null } || !File.Exists(file))
            return TaskReport.Healthy;
        var text = CredentialFile.ReadAllText(file);
        return text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is [var address, var token]
            ? (await new JoinClusterCommand(enrolment, new(address, token)).Join(cancel)).Map(_ => TaskReport.Healthy)
            : new TaskReport(
                HealthCondition.Warning(HealthCodes.JoinFailed, $"{file} must contain an address and a join token.")
            );
    }
}

/// <param name="Condition">A problem that a background task found and only an operator can fix, or null.</param>
internal sealed record TaskReport(HealthCondition? Condition)
{
    public static TaskReport Healthy { get; } = new(Condition: null);
}
