namespace IpvlanActors.Domain.Registry;

/// <summary>Decides which client certificates the cluster may hand out, and how long it lists them.</summary>
public static class CredentialRules
{
    /// <summary>Every host stores the list.</summary>
    public const int MaxCredentials = 2_000;

    /// <summary>Expired credentials are kept this long, so that they can still be renewed.</summary>
    public static readonly TimeSpan ExpiredRetention = TimeSpan.FromDays(30);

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
}
