namespace IpvlanActors.Client;

/// <summary>Manages network policy.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>
    /// Adds and removes policy rules. Completes once the reachable hosts enforce them, or after 10 s.
    /// </summary>
    public Task<PolicyChange> ChangePolicy(ChangePolicy change, CancellationToken cancel = default) =>
        Ask(change, cancel);

    /// <summary>Lists the policy rules, one per port range.</summary>
    public Task<IReadOnlyList<PolicyRule>> Rules(CancellationToken cancel = default) => Ask(new ListRules(), cancel);

    /// <summary>Lists the recent connections that no rule allowed, on all hosts.</summary>
    public Task<DenialList> Denials(CancellationToken cancel = default) => Ask(new ListDenials(), cancel);
}
