namespace IpvlanActors.Runtime.Health;

/// <summary>
/// Codes of health conditions. They are stable, and host/manual/monitoring.md lists them. A condition found by one of
/// the daemon's machine checks uses the name of that check as its code.
/// </summary>
public static class HealthCodes
{
    // This host
    public const string Fenced = "fenced";
    public const string Collector = "collector";
    public const string Disk = "disk";
    public const string DiskSlow = "disk-slow";
    public const string DiskHung = "disk-hung";
    public const string DiskFull = "disk-full";
    public const string JournalUnwritable = "journal-unwritable";
    public const string JournalRetention = "journal-retention";
    public const string Kernel = "kernel";
    public const string ListenerFailed = "listener-failed";
    public const string RevocationListMissing = "revocation-list-missing";

    // Checks that cannot run
    public const string AddressProbeFailed = "address-probe-failed";
    public const string SurveyFailed = "survey-failed";
    public const string CheckFailed = "check-failed";

    // Cluster and registry
    public const string Cluster = "cluster";
    public const string RegistryMissing = "registry-missing";
    public const string RegistryUnavailable = "registry-unavailable";
    public const string RegistryReplaced = "registry-replaced";
    public const string RegistrationRefused = "registration-refused";
    public const string VoterMissing = "voter-missing";
    public const string TooFewVoters = "too-few-voters";
    public const string Database = "database";
    public const string DatabaseSetup = "database-setup";
    public const string DatabaseLostCommits = "database-lost-commits";
    public const string HostDuplicated = "host-duplicated";
    public const string HostOutdated = "host-outdated";
    public const string HostUnreachable = "host-unreachable";
    public const string PathBroken = "path-broken";
    public const string HostDisk = "host-disk";
    public const string ChangePending = "change-pending";
    public const string AddressMissing = "cluster-address-missing";
    public const string CertificateRenewal = "certificate-renewal";
    public const string ProfileExpiring = "profile-expiring";
    public const string CaKey = "ca-key";
    public const string JoinFailed = "join-failed";
    public const string MergeFailed = "merge-failed";

    // Kubernetes
    public const string KubernetesMembership = "kubernetes-membership";
    public const string KubernetesReadiness = "kubernetes-readiness";
    public const string PodNetwork = "pod-network";

    // Networks and containers
    public const string ReconcileFailed = "reconcile-failed";
    public const string Link = "link";
    public const string KernelRefused = "kernel-refused";
    public const string Conflict = "conflict";
    public const string NetworkWaiting = "network-waiting";
    public const string HostAccessFailed = "host-access-failed";
    public const string DnsCaptureFailed = "dns-capture-failed";
    public const string PolicyUnenforced = "policy-unenforced";
    public const string PolicyRestored = "policy-restored";
    public const string PolicyUntracked = "policy-untracked";
    public const string PolicyOutdated = "policy-outdated";
    public const string NetworkSplit = "network-split";
    public const string NetworkUnprotected = "network-unprotected";
    public const string LeaseFailed = "lease-failed";
    public const string LeaseLost = "lease-lost";
    public const string LeaseUnrenewed = "lease-unrenewed";
    public const string LeaseOverlap = "lease-overlap";
    public const string PrefixMissing = "prefix-missing";
    public const string ReservationUnused = "reservation-unused";
    public const string BlockLost = "block-lost";
    public const string AddressInUse = "address-in-use";
    public const string AddressConflict = "address-conflict";
    public const string AddressDuplicated = "address-duplicated";

    public const string MacDuplicated = "mac-duplicated";
    public const string BandwidthUnenforced = "bandwidth-unenforced";
    public const string ContainerUnknown = "container-unknown";
    public const string ContainerAdopted = "container-adopted";
    public const string ContainerStopped = "container-stopped";
    public const string DockerNetworkUnknown = "docker-network-unknown";

    // Service addresses and discovery
    public const string ServiceAddressVacant = "service-address-vacant";
    public const string ServiceAddressContested = "service-address-contested";
    public const string ServiceAddressUnchecked = "service-address-unchecked";
    public const string ServiceAddressBlocked = "service-address-blocked";
    public const string DiscoveryOmitted = "discovery-omitted";
    public const string DiscoveryConflict = "discovery-conflict";

    // Routes
    public const string Encryption = "encryption";
    public const string RouteShadowed = "route-shadowed";
    public const string RouteRejected = "route-rejected";
    public const string RouteMissing = "route-missing";
    public const string NextHopDead = "next-hop-dead";
    public const string PeerProbeFailed = "peer-probe-failed";
}
