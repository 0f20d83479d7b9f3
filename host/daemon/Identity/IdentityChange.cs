using System.Globalization;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Transfer;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Identity;

/// <summary>
/// Gives a stopped node a new host ID if its data directory comes from another machine, or if its cluster has retired
/// it. The change is recorded before it begins, so an interrupted one is completed at the next start.
/// </summary>
/// <param name="warn">Receives the messages for the log.</param>
internal sealed class IdentityChange(string data, Action<string> warn)
{
    private readonly string _journal = Path.Combine(data, "journal.db");
    private readonly EnrolmentStore _store = new(data);

    /// <summary>
    /// Records what the cluster has reported about this host's ID. <see cref="Apply"/> then replaces it.
    /// </summary>
    /// <param name="name">The ID's name in the cluster, in case the journal does not list this host yet.</param>
    public void End(HostView view, IdentityEnd cause, string name)
    {
        var record = IdentityRecord.Read(data) ?? IdentityRecord.Empty;
        var ended = cause switch
        {
            IdentityEnd.Copied => AsCopy(record, view.Host),
            IdentityEnd.Duplicated => AsCopy(record, view.Host) with
            {
                CopyOf = view.Host.Cluster?.Members.FirstOrDefault(m => m.Host == view.Host.Id)?.Name ?? name,
            },
            _ => AsRetired(record, view, cause),
        };
        ended.Save(data);
    }

    /// <summary>Records the current machine, and replaces the identity if necessary.</summary>
    public async Task Apply(MachineFacts machine)
    {
        var stored = IdentityRecord.Read(data);
        if (stored is null)
        {
            warn(
                $"{Path.Combine(data, IdentityRecord.FileName)} cannot be read. Assuming that the machine is unchanged."
            );
        }

        var record = (stored ?? IdentityRecord.Empty) with { Machine = machine };
        if (stored?.Machine?.IsOtherMachineThan(machine) == true)
            record = await RecordCopy(record);
        else if (record != stored)
            RecordMachine(record);
        if (record.Ended is not { } ended)
            return;

        if (HostJournal.LoadView(_journal).Host is var host && host.Id?.Value == ended.Host)
            await Replace(host, ended);
        (record with { Ended = null, KubernetesNode = null }).Save(data);
    }

    private IdentityRecord AsRetired(IdentityRecord record, HostView view, IdentityEnd cause) =>
        record with
        {
            Ended = new(view.Host.Id!.Value.Value, IsCopy: false, IsForeign: cause == IdentityEnd.Foreign),
            Unenrolled = File.Exists(_store.RecordPath) ? "this host was removed from its cluster" : null,
            RetiredEndpoints = [.. view.Endpoints.Keys.Select(e => e.ToString())],
        };

    private IdentityRecord AsCopy(IdentityRecord record, HostState host) =>
        record with
        {
            Ended = host.Id is { } id ? new(id.Value, IsCopy: true) : null,
            Unenrolled =
                host.HasHadPeers && File.Exists(_store.RecordPath)
                    ? "this host's data directory was copied from a cluster member on another machine"
                    : record.Unenrolled,
            RetiredEndpoints = null,
        };

    private void RecordMachine(IdentityRecord record)
    {
        try
        {
            record.Save(data);
        }
        catch (IOException e)
        {
            warn(e.Message); // A full disk must not keep the node from serving its containers.
        }
    }

    private async Task<IdentityRecord> RecordCopy(IdentityRecord record)
    {
        // The lock fails if the directory is shared with a running node.
        using (var journal = SqliteDatabase.Open(_journal))
        {
            await journal.WhenReady();
            record = AsCopy(record, HostJournal.LoadView(_journal).Host);
            record.Save(data);
        }

        await SqliteDatabase.WhenClosed(_journal);
        return record;
    }

    /// <summary>Replaces the journal last, because its host ID shows whether the change is complete.</summary>
    private async Task Replace(HostState host, EndedIdentity ended)
    {
        var now = new Stamp(DateTimeOffset.UtcNow, new(Guid.NewGuid()));
        if (Directory.Exists(_store.Folder))
        {
            var time = now.At.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
            if (ended.IsCopy || ended.IsForeign) // These may be the only copies of that cluster's keys.
                Directory.Move(_store.Folder, $"{_store.Folder}.before-restore-{time}");
            else
                _store.Clear();
        }

        var previous = await SuccessorJournal.Install(_journal, now, keepsNetworks: ended.IsCopy && !host.HasHadPeers);
        var cause =
            ended.IsCopy ? "belongs to the machine that this data directory was copied from"
            : ended.IsForeign ? "belongs to another cluster"
            : "was retired";
        warn($"host ID {host.Id} {cause}. Starting as the new host {now.Host}. The previous journal is {previous}.");
    }
}
