using System.Globalization;
using System.Net;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Returns an enrolled host to standalone operation.</summary>
internal sealed class LeaveHandler(EnrolmentContext context)
{
    /// <summary>Sets aside the journal of a host that has left, so that it starts with a new identity.</summary>
    /// <remarks>Runs before the node starts. The record is deleted last, so an interrupted run is repeated.</remarks>
    public static void Complete(DaemonSettings settings)
    {
        var store = new EnrolmentStore(settings.Data);
        if (settings.ManualSetting is not null || store.Read() is not { HasLeft: true })
            return;
        var time = File.GetLastWriteTimeUtc(store.RecordPath).ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
        foreach (var suffix in ((string[])["-shm", "-wal", ""]).Where(s => File.Exists(settings.JournalPath + s)))
            DurableFile.Rename(settings.JournalPath + suffix, $"{settings.JournalPath}.before-leave-{time}{suffix}");
        File.Delete(store.AuthorityKeyPath);
        File.Delete(store.KeyPath);
        store.Clear();
    }

    /// <param name="force">Leaves even if the registry cannot record it.</param>
    /// <returns>Whether the node must restart with an empty journal.</returns>
    public async Task<bool> Handle(bool force, CancellationToken deadline)
    {
        if (!force || !context.OtherHosts.Any())
            context.RequireRecord();
        context.RequireNoManualSetting();
        if (context.Settings.Web is { Port: > 0 } web && !IPAddress.IsLoopback(web.Address))
        {
            throw new EnrolmentException(
                RefusalCodes.ConfigurationInvalid,
                $"{HostKeys.WebBind} = {web.Address} requires the cluster's certificates. Remove it and restart "
                    + "ipvland before leaving."
            );
        }

        if (context.Settings.JoinFile is { } file && File.Exists(file))
        {
            throw new EnrolmentException(
                RefusalCodes.ConfigurationInvalid,
                $"this host would rejoin with the token in {file}. Remove the file, or stop ipvland and run "
                    + $"'ipvlanctl cluster forget {context.Node.HostName}' on another host."
            );
        }

        var hosts = context.Models.Catalogue.Current.Hosts;
        if (
            hosts.Count == 1
            && hosts.ContainsKey(context.Node.Host)
            && (context.Models.Cluster.Current.IsRegistryHere || !context.OtherHosts.Any())
        )
        {
            await Dissolve(deadline);
            return false;
        }

        var hasLeft = await Deregister(force);
        var record = context.Settings.Enrolment
            ?? new(context.Node.HostName, $"{context.Settings.Bind}", "", IsFounder: false, [], []);
        context.Store.Save(record with { HasLeft = true });
        if (hasLeft)
            await EnrolmentContext.WaitUntil(() => context.Models.Cluster.Current.Members.IsEmpty, deadline);
        return true;
    }

    /// <summary>Returns whether the registry removed this host.</summary>
    private async Task<bool> Deregister(bool force)
    {
        if (!force && context.Registry is null)
        {
            throw new EnrolmentException(
                RefusalCodes.RegistryUnreachable,
                "cannot leave while the registry is unreachable. Retry later, or run 'ipvlanctl cluster leave "
                    + $"--force' here and 'ipvlanctl cluster forget {context.Node.HostName}' in the cluster."
            );
        }

        try
        {
            await context.Ask(new LeaveClusterCommand());
            return true;
        }
        catch (EnrolmentException e)
            when (force && e.Code != RefusalCodes.NetworkInUse && context.Node.View.Current.Endpoints.IsEmpty)
        {
            return false;
        }
    }

    /// <summary>Ends a cluster that has no other host. Its networks and containers stay.</summary>
    private async Task Dissolve(CancellationToken deadline)
    {
        var stamp = context.Node.Now(Principal.Current.Name);
        if (context.Models.Cluster.Current.IsRegistryHere)
        {
            foreach (var token in (await context.AskRegistry(new ListJoinTokensRequest(stamp))).Tokens)
                await context.AskRegistry(new RevokeJoinTokenRequest(stamp, EnrolmentState.GetTokenId(token.Hash)));
        }

        await context.Reconnect("this host is returning to standalone operation.", context.Store.Clear);
        await EnrolmentContext.WaitUntil(() => context.IsRegistered, deadline);
    }
}
