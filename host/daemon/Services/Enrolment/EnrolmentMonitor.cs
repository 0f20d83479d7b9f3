using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Runs the background work of enrolment, and reports its failures as health conditions.</summary>
internal sealed class EnrolmentMonitor(EnrolmentService service)
{
    private const int MaxBackoffTicks = 32;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, (long RetryAt, int Backoff)> _failures = [];
    private long _tick;
    private DaemonSettings? _settingsAtFailure;

    /// <summary>The cluster state at the last offer to hold the CA key. A change may have removed a holder.</summary>
    private (string? Registry, long Removals, int Revocations) _offered;

    private EnrolmentContext Context => service.Context;

    /// <summary>Returns why a host that is meant to join a cluster must not allocate yet, or null.</summary>
    public static Refusal? GetFence(DaemonSettings settings) =>
        settings is { JoinFile: { } file, Enrolment: null }
            ? new(
                RefusalCodes.Fenced,
                $"address allocation is suspended until this host joins a cluster. Provide {file}, or run "
                    + "'ipvlanctl cluster init' if this is the first host."
            )
            : null;

    public async Task Run(CancellationToken stopping)
    {
        var (address, renewal) = (new AddressFollower(Context), new CertificateRenewal(Context, service.AuthorityKey));
        for (; !stopping.IsCancellationRequested; _tick++)
        {
            await RunTask(HealthCodes.AddressMissing, "update the cluster address", _ => address.Check(), stopping);
            await RunTask(HealthCodes.CaKey, "copy the CA key", CopyKey, stopping);
            await RunTask(HealthCodes.CertificateRenewal, "renew the certificate", renewal.Check, stopping);
            await RunTask(HealthCodes.JoinFailed, "join the cluster", JoinFromFile, stopping);
            await Task.Delay(Interval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs a task, with exponential backoff after failures until the settings change.</summary>
    private async Task RunTask(
        string code,
        string action,
        Func<CancellationToken, Task<HealthCondition?>> task,
        CancellationToken stopping
    )
    {
        var (retryAt, backoff) = _failures.GetValueOrDefault(code, (0, 1));
        if (_tick < retryAt && ReferenceEquals(_settingsAtFailure, Context.Settings))
            return;
        try
        {
            var condition = await service.RunExclusive(task, stopping).WaitAsync(stopping);
            _failures.Remove(code);
            if (condition is not null || !Context.Models.Reported.Get(code).IsEmpty)
                Context.Daemon.Report(code, condition is null ? [] : [condition]);
        }
        catch (Exception e)
        {
            _settingsAtFailure = Context.Settings;
            _failures[code] = (_tick + backoff + Random.Shared.Next(backoff), Math.Min(2 * backoff, MaxBackoffTicks));

            // A single failure is normal while the registry moves.
            if (backoff > 1 && !stopping.IsCancellationRequested)
                Context.Daemon.Report(code, [HealthCondition.Warning(code, $"failed to {action}: {e.Message}")]);
        }
    }

    private async Task<HealthCondition?> CopyKey(CancellationToken cancel)
    {
        if (Context.Settings.Enrolment is null || Context.Registry is null)
            return null;
        var catalogue = Context.Models.Catalogue.Current;
        var state = (
            Context.Registry,
            catalogue.Tombstones.HostRemovals.Sum(r => (long)r.Value),
            catalogue.Revoked.Count
        );
        if (state != _offered && (Context.IsRegistered || Context.Models.Cluster.Current.IsRegistryHere))
        {
            await service.AuthorityKey.Fetch(cancel);
            _offered = state;
        }

        return null;
    }

    private async Task<HealthCondition?> JoinFromFile(CancellationToken cancel)
    {
        if (Context.Settings is not { JoinFile: { } file, Enrolment: null } || !File.Exists(file))
            return null;
        var text = await File.ReadAllTextAsync(file, cancel);
        if (text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is not [var address, var token])
            return HealthCondition.Warning(HealthCodes.JoinFailed, $"{file} must contain an address and a join token.");
        await new JoinHandler(Context, service.AuthorityKey).Handle(new(address, token), cancel);
        return null;
    }
}
