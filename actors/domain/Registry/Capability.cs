namespace IpvlanActors.Domain.Registry;

/// <summary>
/// The features that some released versions lack. Ask whether a host supports one instead of asking for its version.
/// Hosts do not exchange this value: it is derived from their roles, reports and catalogues. Version 0.9 has none of
/// these features, and 0.10 has those in <see cref="All"/>.
/// </summary>
[Flags]
public enum Capability
{
    None = 0,

    /// <summary>Serves agents, and gets their feeds from the relays of other members.</summary>
    Relaying = 1 << 0,

    /// <summary>Answers the queries of other hosts, such as those of whois and trace.</summary>
    Queries = 1 << 1,

    /// <summary>Publishes its endpoints to the directory.</summary>
    EndpointFeed = 1 << 2,

    Dhcp = 1 << 3,

    /// <summary>Gives up an unused address on request. A registry makes such requests.</summary>
    AddressRecall = 1 << 4,

    /// <summary>Hands the registry to a promoted host. Known only for hosts with the registry role.</summary>
    RegistryHandover = 1 << 5,

    NetworkUpdates = 1 << 6,

    /// <summary>
    /// Reports its cluster, the addresses that it uses or has lent, and its highest epoch, rather than only its blocks.
    /// </summary>
    DetailedReports = 1 << 7,

    /// <summary>Takes part in merges: acknowledges contested blocks, and accepts several IDs for a network.</summary>
    Merging = 1 << 8,

    All = (1 << 9) - 1,

    /// <summary>Enforces network policy and encryption, and can read a registry journal that has rules.</summary>
    Policy = 1 << 13,

    /// <summary>As the registry, recognises a resent request by its <see cref="Stamp.RequestId"/>.</summary>
    Deduplication = 1 << 9,

    /// <summary>Can replicate the registry's journal, and finds a registry that voters have placed.</summary>
    Voting = 1 << 10,

    /// <summary>Can read a registry journal that has <see cref="CredentialIssued"/> events.</summary>
    Credentials = 1 << 11,

    /// <summary>Honours <c>within_rack=tunnel</c>, and NAT in L3 mode.</summary>
    PodNetworks = 1 << 12,

    /// <summary>Enforces rules with address scopes or other protocols, and reports who had an address.</summary>
    ExtendedPolicy = 1 << 14,

    /// <summary>Publishes its <see cref="AppliedConfiguration"/>.</summary>
    Confirmation = 1 << 15,

    /// <summary>As the registry, has a request for its current version.</summary>
    VersionRequest = 1 << 16,

    /// <summary>Honours <c>nat=only</c>.</summary>
    OnlyNat = 1 << 17,

    /// <summary>Honours <c>link=macvlan</c>.</summary>
    Macvlan = 1 << 18,

    /// <summary>Forwards connections between hosts that cannot reach each other, and uses such detours.</summary>
    Detours = 1 << 20,

    /// <summary>Can read a compacted registry journal, and receives a journal in parts.</summary>
    RegistryCompaction = 1 << 23,

    /// <summary>Honours <c>nat=full</c>.</summary>
    FullNat = 1 << 24,

    /// <summary>Replays its journal to a time, and searches it for events, periods and prefixes.</summary>
    History = 1 << 25,

    /// <summary>Issues certificates that their holders can renew.</summary>
    Renewal = 1 << 26,

    /// <summary>Honours <c>service_address</c> and <c>discovery</c>.</summary>
    Services = 1 << 27,

    /// <summary>Reports when its certificate expires.</summary>
    CertificateQuery = 1 << 28,

    /// <summary>Removes the taint that another host has put on its Kubernetes Node.</summary>
    NodeTaints = 1 << 29,

    /// <summary>Merges into a cluster with another CA, or answers the preview of such a merge.</summary>
    TokenMerge = 1 << 30,
}

/// <summary>The messages for operations that a host's version does not support.</summary>
public static class UpgradeAdvice
{
    public const string Dhcp =
        "addresses=dhcp requires version 0.10 on every host, because older hosts would connect containers without an "
        + "IPv4 address. Upgrade them first.";

    public const string Voting =
        "this cluster replicates its registry, which requires ipvland 1.0 or later. Upgrade this host, or set "
        + "ipvland.registry.voters = 1 on the others.";

    public const string RegistryUpdates =
        "cannot update a network: the registry's host runs ipvland 0.9 or older. Upgrade every host.";

    /// <summary>Follows a host's name.</summary>
    public const string EndpointFeed = "runs ipvland 0.9 or older, which does not publish endpoints";

    /// <summary>Follows a host's name.</summary>
    public const string Confirmation = "runs ipvland 1.0 or older, which does not confirm changes";

    public static string HostFiltersAdded =>
        "the host's own policy table was installed only when ipvland started, as is expected after an upgrade from 1.0";

    public static string AbsentVoters(string hosts) =>
        $"the registry is not replicated and cannot fail over: {hosts} is absent and may run ipvland 0.10 or older, "
        + "which cannot return to a cluster with voters";

    public static string HostUpdates(IEnumerable<string> hosts) =>
        $"cannot update a network: {string.Join(", ", hosts)} would not apply the change, because no ipvland 0.10 or "
        + "later has registered from there. Upgrade and start every host, or remove a lost one with "
        + "'ipvlanctl cluster forget HOST'.";

    public static string Credentials(IEnumerable<string> hosts) =>
        $"cannot issue credentials while a host runs ipvland 0.10 or older. Upgrade {string.Join(", ", hosts)}.";

    public static string Option(string option, IEnumerable<string> hosts) =>
        $"{option} requires version 1.0 on every host, because older hosts would not apply it. Upgrade "
        + $"{string.Join(", ", hosts)}.";

    public static string Macvlan(IEnumerable<string> hosts) =>
        "link=macvlan requires version 1.2 on every host, because older hosts would create ipvlan links. Upgrade "
        + $"{string.Join(", ", hosts)}.";

    public static string FullNat(IEnumerable<string> hosts) =>
        "nat=full requires version 1.1 on every host, because older hosts would not apply it. Upgrade "
        + $"{string.Join(", ", hosts)}, or use nat=on.";

    public static string OnlyNat(IEnumerable<string> hosts) =>
        "nat=only requires version 1.2 on every host, because older hosts would not apply it. Upgrade "
        + $"{string.Join(", ", hosts)}, or use nat=full.";

    public static string Services(string option, IEnumerable<string> hosts) =>
        $"{option} requires version 1.1 on every host, because older hosts would not apply it. Upgrade "
        + $"{string.Join(", ", hosts)}.";

    public static string Rule(string rule, IEnumerable<string> hosts) =>
        $"the rule '{rule}' requires version 1.1 on every host, because older hosts would deny its connections. "
        + $"Upgrade {string.Join(", ", hosts)}, or write the rule with addresses and ports.";

    public static string Queries(string host) =>
        $"host {host} runs ipvland 0.9 or older, which cannot be queried. Upgrade that host.";

    public static string History(string host) =>
        $"host {host} runs ipvland 1.0 or older, which cannot replay its journal. Upgrade that host.";

    public static string Renewal(IEnumerable<string> hosts) =>
        $"profiles renew themselves only if every host runs ipvland 1.1 or later. Upgrade {string.Join(", ", hosts)}.";

    public static string RegistryHandover(IEnumerable<string> hosts) =>
        $"the version of ipvland on {string.Join(", ", hosts)} cannot hand it over. Upgrade it, or stop it and wait "
        + "until 'ipvlanctl cluster status' no longer shows it as reachable. Then retry.";

    public static string TokenMerge(IEnumerable<string> hosts) =>
        $"merging clusters with different CAs requires ipvland 1.1 on every host. Upgrade {string.Join(", ", hosts)}.";

    public static string Merging(string hosts) =>
        $"the version of ipvland on {hosts} cannot merge networks. Upgrade every host of both clusters.";
}
