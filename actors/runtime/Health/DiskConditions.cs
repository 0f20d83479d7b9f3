using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Runtime.Health;

/// <summary>Lists the other hosts whose feeds report a slow or unwritable disk.</summary>
public static class DiskConditions
{
    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models) =>
        from host in models.Directory.Current.Hosts
        where host != models.View.Current.Host.Id
        let state = GetState(host, models)
        where state != DiskState.Normal
        let name = KnownMembers.GetName(host, models)
        select HealthCondition.Warning(
            HealthCodes.HostDisk,
            state switch
            {
                DiskState.Slow => $"the disk of host {name} is slow",
                DiskState.Hung => $"the disk of host {name} does not complete writes",
                _ => $"the journal of host {name} cannot be written, or its disk is full",
            },
            $"Run 'ipvlanctl doctor' on {name}."
        );

    /// <summary>Returns the state that a host reports. The last report of an unreachable host is ignored.</summary>
    public static DiskState GetState(HostId host, IClusterModels models)
    {
        if (host == models.View.Current.Host.Id)
            return GetOwnState(models.Reported);
        var state = models.Directory.Current.FindFeed(host) is { } feed ? DiskItem.Read(feed) : DiskState.Normal;
        return state != DiskState.Normal && DirectoryListing.IsCurrent(host, models) ? state : DiskState.Normal;
    }

    public static DiskState GetOwnState(ReportedConditions reported) =>
        reported
            .All.Select(c =>
                c.Code switch
                {
                    HealthCodes.DiskSlow => DiskState.Slow,
                    HealthCodes.DiskHung => DiskState.Hung,
                    HealthCodes.JournalUnwritable or HealthCodes.DiskFull => DiskState.Unwritable,
                    _ => DiskState.Normal,
                }
            )
            .DefaultIfEmpty()
            .Max();
}
