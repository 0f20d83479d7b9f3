using System.Net;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Config;

/// <summary>Derives the cluster settings from the enrolment record, unless the configuration sets them.</summary>
internal static class EnrolledSettings
{
    /// <summary>Returns a setting that configures the cluster manually, or null if there is none.</summary>
    public static Setting? FindManualSetting(SettingValues config) =>
        config.Get(ClusterKeys.Seeds).Count > 0 ? ClusterKeys.Seeds
        : config.Get(SecurityKeys.InsecureRemoting) ? SecurityKeys.InsecureRemoting
        : new[] { SecurityKeys.Ca, SecurityKeys.Certificate, SecurityKeys.Key }.FirstOrDefault(config.IsSet);

    /// <summary>Returns the effective configuration, and the record if one was applied.</summary>
    public static (SettingValues Config, EnrolmentRecord? Record) Apply(SettingValues config)
    {
        var store = new EnrolmentStore(Path.GetFullPath(config.Get(HostKeys.Data)));
        if (FindManualSetting(config) is not null || store.Read() is not { HasLeft: false } record)
            return (config, null);

        var origin = store.RecordPath;
        var self = new IPEndPoint(IPAddress.Parse(record.Address), config.Get(ClusterKeys.Port)).ToString();
        if (config.Get(HostKeys.Name) is null)
            config = config.With(HostKeys.Name, record.Name, origin);
        if (config.Get(ClusterKeys.Journal) == MemberRoles.SqliteRegistry)
            config = config.With(ClusterKeys.Registry, record.IsFounder ? "true" : "false", origin);
        config = config
            .With(ClusterKeys.Bind, record.Address, origin)
            .With(
                new(
                    ClusterKeys.Seeds,
                    null,
                    record.IsFounder || record.Peers.Count == 0 ? [self, .. record.Peers] : record.Peers,
                    origin
                )
            )
            .With(SecurityKeys.Ca, store.AuthorityPath, origin)
            .With(SecurityKeys.Certificate, store.CertificatePath, origin)
            .With(SecurityKeys.Key, store.KeyPath, origin);
        return (config, record);
    }
}
