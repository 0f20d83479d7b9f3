namespace IpvlanActors.Domain.Deciding;

/// <summary>All refusal codes. Clients depend on these values.</summary>
/// <remarks>The one-line summaries are published in host/manual/errors.md.</remarks>
public static class RefusalCodes
{
    /// <summary>A name is empty, too long or contains invalid characters.</summary>
    public const string NameInvalid = "name-invalid";

    /// <summary>The network option does not exist.</summary>
    public const string OptionUnknown = "option-unknown";

    /// <summary>An option has an invalid value or conflicts with another option.</summary>
    public const string OptionInvalid = "option-invalid";

    /// <summary>A subnet is malformed or cannot be used for containers.</summary>
    public const string SubnetInvalid = "subnet-invalid";

    /// <summary>Two subnets in the request overlap.</summary>
    public const string SubnetsOverlap = "subnets-overlap";

    /// <summary>A gateway is malformed or does not match the subnets.</summary>
    public const string GatewayInvalid = "gateway-invalid";

    /// <summary>An IP range is malformed or does not match the subnets.</summary>
    public const string RangeInvalid = "ip-range-invalid";

    /// <summary>An auxiliary address is malformed or does not match the subnets.</summary>
    public const string AuxAddressInvalid = "aux-address-invalid";

    /// <summary>IPv4 is disabled, but the network has an IPv4 subnet or no IPv6 subnet.</summary>
    public const string NoFamily = "no-address-family";

    /// <summary>The interface cannot be used as an ipvlan parent.</summary>
    public const string ParentInvalid = "parent-invalid";

    /// <summary>A requested address is malformed or outside the network's subnets.</summary>
    public const string AddressInvalid = "address-invalid";

    /// <summary>The network namespace does not exist or cannot be used.</summary>
    public const string SandboxInvalid = "netns-invalid";

    /// <summary>The container interface name is invalid.</summary>
    public const string InterfaceNameInvalid = "ifname-invalid";

    /// <summary>The event or state cursor is not valid on this host.</summary>
    public const string CursorInvalid = "cursor-invalid";

    /// <summary>Journal compaction has deleted the requested events.</summary>
    public const string HistoryCompacted = "history-compacted";

    /// <summary>The request is malformed or exceeds a limit.</summary>
    public const string RequestInvalid = "request-invalid";

    /// <summary>A route requested for the container is invalid.</summary>
    public const string RouteInvalid = "route-invalid";

    /// <summary>A rate or burst is invalid, or the network's mode does not support it.</summary>
    public const string BandwidthInvalid = "bandwidth-invalid";

    /// <summary>A policy rule is malformed, or there are too many.</summary>
    public const string RuleInvalid = "rule-invalid";

    /// <summary>A published port is invalid, or the network does not use NAT.</summary>
    public const string PortInvalid = "port-invalid";

    /// <summary>Another endpoint or a process on the host already uses a published port.</summary>
    public const string PortInUse = "port-in-use";

    /// <summary>The existing network does not match the requested configuration.</summary>
    public const string NetworkDiffers = "network-differs";

    /// <summary>The idempotency key is malformed.</summary>
    public const string KeyInvalid = "idempotency-key-invalid";

    /// <summary>The daemon's configuration is invalid or does not allow the operation.</summary>
    public const string ConfigurationInvalid = "configuration-invalid";

    /// <summary>A network with this name already exists.</summary>
    public const string NetworkExists = "network-exists";

    /// <summary>The subnet overlaps another network or a subnet that the host uses.</summary>
    public const string SubnetTaken = "subnet-taken";

    /// <summary>The parent interface is already used with a different mode or flag.</summary>
    public const string ParentInUse = "parent-in-use";

    /// <summary>The network is still in use. Remove its endpoints first.</summary>
    public const string NetworkInUse = "network-in-use";

    /// <summary>An apply stopped after making the changes that the message lists. Apply again to continue.</summary>
    public const string ApplyIncomplete = "apply-incomplete";

    /// <summary>With --require-all: the change is recorded, but the named hosts have not confirmed it.</summary>
    public const string ChangeIncomplete = "change-incomplete";

    /// <summary>The operation requires another host to be stopped, but it is still reachable.</summary>
    public const string HostAlive = "host-alive";

    /// <summary>The clusters cannot merge until the listed conflicts are resolved.</summary>
    public const string MergeConflict = "merge-conflict";

    /// <summary>The join token is malformed, unknown, revoked or for another cluster or host.</summary>
    public const string TokenInvalid = "token-invalid";

    /// <summary>The join token has expired.</summary>
    public const string TokenExpired = "token-expired";

    /// <summary>Another host of the cluster has this name.</summary>
    public const string HostExists = "host-exists";

    /// <summary>The name already has a valid certificate. Renew that, or use another name.</summary>
    public const string CredentialExists = "credential-exists";

    /// <summary>The cluster has issued no certificate to this name, or it expired long ago.</summary>
    public const string CredentialUnknown = "credential-unknown";

    /// <summary>The host was cloned, retired or renamed, and takes a new ID or name. ipvlanctl then retries.</summary>
    public const string IdentityChanged = "identity-changed";

    /// <summary>The clocks of two hosts differ too much for certificates to be issued.</summary>
    public const string ClockSkew = "clock-skew";

    /// <summary>The host already belongs to a cluster.</summary>
    public const string AlreadyMember = "already-member";

    /// <summary>The command requires a cluster created with <c>ipvlanctl cluster init</c>.</summary>
    public const string NotEnrolled = "not-enrolled";

    /// <summary>The host does not have the private key of the cluster's CA.</summary>
    public const string CaKeyMissing = "ca-key-missing";

    /// <summary>This host cannot leave because no other host can run the registry.</summary>
    public const string RegistryHere = "registry-on-this-host";

    /// <summary>The endpoint already exists or is already connected.</summary>
    public const string EndpointExists = "endpoint-exists";

    /// <summary>The requested address is already in use.</summary>
    public const string AddressInUse = "address-in-use";

    /// <summary>The address is reserved, for example as a gateway or broadcast address.</summary>
    public const string AddressReserved = "address-reserved";

    /// <summary>The requested address belongs to another host.</summary>
    public const string AddressElsewhere = "address-on-other-host";

    /// <summary>The network has no free address for this host.</summary>
    public const string AddressesExhausted = "addresses-exhausted";

    /// <summary>The default address pools have no free subnet. Specify a subnet.</summary>
    public const string PoolsExhausted = "default-pools-exhausted";

    /// <summary>The container already has a conflicting interface or route.</summary>
    public const string InterfaceExists = "interface-exists";

    /// <summary>The network or the Docker network is already bound to a different one.</summary>
    public const string NetworkBound = "network-bound";

    /// <summary>The idempotency key was already used for a different request.</summary>
    public const string KeyReused = "idempotency-key-reused";

    /// <summary>The network was not found.</summary>
    public const string NetworkUnknown = "network-unknown";

    /// <summary>The endpoint was not found on this host.</summary>
    public const string EndpointUnknown = "endpoint-unknown";

    /// <summary>The policy rule to remove does not exist.</summary>
    public const string RuleUnknown = "rule-unknown";

    /// <summary>The host was not found in the cluster.</summary>
    public const string HostUnknown = "host-unknown";

    /// <summary>The persistence ID was not found in this host's journal.</summary>
    public const string JournalUnknown = "journal-unknown";

    /// <summary>The daemon does not support this request. Compare its version with the client's.</summary>
    public const string RequestUnknown = "request-unknown";

    /// <summary>The name or ID prefix matches several objects. Use the full ID.</summary>
    public const string ReferenceAmbiguous = "reference-ambiguous";

    /// <summary>No DHCP server granted a usable lease, or the endpoint has lost its lease.</summary>
    public const string LeaseFailed = "lease-failed";

    /// <summary>The parent interface was not found.</summary>
    public const string ParentMissing = "parent-missing";

    /// <summary>The endpoint's interface is missing from the container or misconfigured.</summary>
    public const string InterfaceMissing = "interface-missing";

    /// <summary>The parent interface is down.</summary>
    public const string ParentDown = "parent-down";

    /// <summary>The kernel rejected an operation.</summary>
    public const string KernelRefused = "kernel-refused";

    /// <summary>The kernel lacks a required feature or module.</summary>
    public const string KernelLacks = "kernel-lacks";

    /// <summary>The operation needs the registry, which is unavailable. Retry later.</summary>
    public const string RegistryUnreachable = "registry-unreachable";

    /// <summary>The operation needs another host, which is unreachable.</summary>
    public const string HostUnreachable = "host-unreachable";

    /// <summary>The journal write failed, for example on a full disk. Nothing was changed.</summary>
    public const string JournalFailed = "journal-failed";

    /// <summary>The network is being removed.</summary>
    public const string NetworkRemoving = "network-removing";

    /// <summary>The network has a problem on this host. See <c>ipvlanctl status</c>.</summary>
    public const string NetworkDegraded = "network-degraded";

    /// <summary>The node cannot serve the request yet. Retry later.</summary>
    public const string NotReady = "not-ready";

    /// <summary>The host cannot allocate addresses until the registry confirms its blocks.</summary>
    public const string Fenced = "fenced";

    /// <summary>The node is overloaded and did not start the operation. Retry later.</summary>
    public const string Busy = "busy";

    /// <summary>The operation started and may have taken effect. Check the state before retrying.</summary>
    public const string OutcomeUnknown = "outcome-unknown";

    /// <summary>
    /// Whether the code means that the actor stopped after a journal error or crash and will be re-created.
    /// </summary>
    public static bool HasStopped(string? code) => code is JournalFailed or OutcomeUnknown;

    /// <summary>Probably a bug in ipvland, with details in its log. Retrying does not help.</summary>
    public const string InternalError = "internal-error";

    /// <summary>The token or certificate is missing or not accepted.</summary>
    public const string Unauthorized = "unauthorized";

    /// <summary>The caller's token or certificate does not permit the operation.</summary>
    public const string Forbidden = "forbidden";
}
