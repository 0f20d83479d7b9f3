using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Enrolment;

/// <summary>Decides which client certificates the cluster may hand out, and how long it lists them.</summary>
public static class CredentialRules
{
    /// <summary>Every host stores the list.</summary>
    public const int MaxCredentials = 2_000;

    /// <summary>Expired credentials are kept this long, so that they can still be renewed.</summary>
    public static readonly TimeSpan ExpiredRetention = TimeSpan.FromDays(30);

    /// <summary>The principal of a certificate that its holder has renewed, with the same key and rights.</summary>
    public const string SelfRenewal = "self-renewal";

    private static readonly TimeSpan MaxWarningPeriod = TimeSpan.FromDays(30);

    /// <summary>Returns whether the recorded caller of an issue, as <c>CALLER on HOST</c>, used this host.</summary>
    public static bool IsFromHost(string caller, string host) =>
        caller.Split(" on ") is [_, .., var name] && HostNames.Match(name, host);

    /// <summary>Returns the valid certificate that expires last, for each name that has one.</summary>
    public static IEnumerable<CredentialIssued> GetNewest(Catalogue catalogue, DateTimeOffset now) =>
        catalogue
            .Credentials.Values.Where(c =>
                now < c.Expires
                && !catalogue.Revoked.ContainsKey(c.Name)
                && !catalogue.Revoked.ContainsKey(c.Fingerprint)
            )
            .GroupBy(c => c.Name, (_, all) => all.MaxBy(c => c.Expires)!);

    /// <summary>
    /// Returns whether a certificate is in the last quarter of its lifetime, and in its last 30 days.
    /// </summary>
    public static bool IsExpiring(CredentialIssued credential, DateTimeOffset now) =>
        credential.Expires - now is var left
        && left < MaxWarningPeriod
        && left < (credential.Expires - credential.Stamp.At) / 4;

    /// <summary>
    /// Returns the fingerprints that are linked to one by self-renewal. They are revoked together, because these
    /// certificates share one key.
    /// </summary>
    public static IEnumerable<string> GetRenewals(Catalogue catalogue, string fingerprint)
    {
        if (!catalogue.Credentials.TryGetValue(fingerprint, out var credential))
            return [];
        var related = GetRelated(catalogue.Credentials, credential).ToList();
        return related.Exists(c => c.Stamp.Asker == SelfRenewal) ? related.Select(c => c.Fingerprint) : [];
    }

    internal static Decision<RegistryEvent> Decide(RecordCredential command, RegistryState state)
    {
        var (issued, name, now) = (command.Credential, command.Credential.Name, command.Stamp.At);
        if (state.Credentials.ContainsKey(issued.Fingerprint))
            return Outcome.Accept<RegistryEvent>();
        if (state.Revoked.ContainsKey(name))
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.Forbidden,
                $"the name {name} is revoked. Use another name. 'ipvlanctl access allow {name}' would also restore "
                    + "its earlier certificates and tokens."
            );
        }

        if (issued.Stamp.Asker == SelfRenewal && IsKeyRevoked(issued, state))
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.Forbidden,
                $"a certificate of {name} with this key was revoked. Run 'ipvlanctl access renew {name}'."
            );
        }

        if (state.Hosts.Values.FirstOrDefault(h => HostNames.Match(name, h.Name)) is { } host)
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.HostExists,
                $"cannot issue a credential to {name}: revoking it would also revoke host {host.Name}. Use another "
                    + "name."
            );
        }

        // A caller that retries an issue gets another certificate for the same key.
        var conflict = state.Credentials.Values.FirstOrDefault(c =>
            c.Name == name
            && now < c.Expires
            && !state.Revoked.ContainsKey(c.Fingerprint)
            && (
                (c.Role, c.Networks) != (issued.Role, issued.Networks)
                || (!command.IsRenewal && c.KeyHash != issued.KeyHash)
            )
        );
        if (conflict is not null)
        {
            return Outcome.Refuse<RegistryEvent>(
                RefusalCodes.CredentialExists,
                $"{name} already has a {conflict.Role} certificate that is valid until {conflict.Expires:u}. Run "
                    + $"'ipvlanctl access renew {name}' for a new profile with the same rights. To change the rights, "
                    + $"use another name, or first run 'ipvlanctl access revoke {conflict.Fingerprint}'."
            );
        }

        return state.Credentials.Values.Count(c => !IsObsolete(c, now)) >= MaxCredentials
            ? Outcome.Refuse<RegistryEvent>(
                RefusalCodes.RequestInvalid,
                $"the cluster already lists {MaxCredentials} credentials. Retry when one has been expired for "
                    + $"{ExpiredRetention.Days} days."
            )
            : Outcome.Accept<RegistryEvent>(issued);
    }

    internal static ImmutableDictionary<string, CredentialIssued> Add(
        ImmutableDictionary<string, CredentialIssued> all,
        CredentialIssued issued
    ) =>
        all.RemoveRange(all.Values.Where(c => IsObsolete(c, issued.Stamp.At)).Select(c => c.Fingerprint))
            .SetItem(issued.Fingerprint, issued);

    internal static bool IsObsolete(CredentialIssued credential, DateTimeOffset now) =>
        now - credential.Expires > ExpiredRetention;

    private static IEnumerable<CredentialIssued> GetRelated(
        ImmutableDictionary<string, CredentialIssued> all,
        CredentialIssued to
    ) => all.Values.Where(c => (c.Name, c.KeyHash, c.Role, c.Networks) == (to.Name, to.KeyHash, to.Role, to.Networks));

    /// <summary>Returns whether the key has a revoked certificate, and no later one from an administrator.</summary>
    private static bool IsKeyRevoked(CredentialIssued renewal, RegistryState state)
    {
        var related = GetRelated(state.Credentials, renewal).ToList();
        var granted = related.Where(c => c.Stamp.Asker != SelfRenewal).Max(c => (DateTimeOffset?)c.Stamp.At);
        return related.Exists(c =>
            state.Revoked.TryGetValue(c.Fingerprint, out var revoked) && !(revoked.At < granted)
        );
    }
}
