using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Enrolment;

/// <summary>Decides which join tokens exist and which hosts may obtain a certificate with them.</summary>
public static class EnrolmentRules
{
    public const int MaxTokens = 200;

    private const string NewTokenAdvice = "Run 'ipvlanctl cluster token create' on a cluster host to get a new one.";

    public static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(3650);

    /// <summary>How long a name stays reserved for a host that has enrolled but not yet registered.</summary>
    public static readonly TimeSpan ClaimLifetime = TimeSpan.FromMinutes(10);

    internal static Decision<RegistryEvent> Decide(CreateJoinToken command, EnrolmentState state)
    {
        if (state.Tokens.ContainsKey(EnrolmentState.GetTokenId(command.Hash)))
            return Outcome.Accept<RegistryEvent>();
        return state.GetValidTokens(command.Stamp.At).Length >= MaxTokens
            ? Refuse(
                RefusalCodes.RequestInvalid,
                $"the cluster already has {MaxTokens} join tokens. Reuse one, or remove one with "
                    + "'ipvlanctl cluster token revoke'."
            )
            : Outcome.Accept<RegistryEvent>(
                new JoinTokenCreated(command.Stamp, command.Hash, command.Stamp.At + command.Lifetime, command.Replaces)
            );
    }

    internal static Decision<RegistryEvent> Decide(RevokeJoinToken command, EnrolmentState state) =>
        state.Tokens.ContainsKey(command.TokenId)
            ? Outcome.Accept<RegistryEvent>(new JoinTokenRevoked(command.Stamp, command.TokenId))
            : Refuse(
                RefusalCodes.TokenInvalid,
                $"join token {command.TokenId} not found. Run 'ipvlanctl cluster token ls' to list the IDs."
            );

    internal static Decision<RegistryEvent> Decide(EnrolHost command, RegistryState state)
    {
        var id = EnrolmentState.GetTokenId(command.TokenHash);
        if (!state.Enrolment.Tokens.TryGetValue(id, out var token) || token.Hash != command.TokenHash)
        {
            return Refuse(
                RefusalCodes.TokenInvalid,
                $"join token {id} is unknown: it was mistyped or revoked, or the registry has moved or recovered "
                    + $"since it was created. {NewTokenAdvice}"
            );
        }

        if (command.Stamp.At >= token.Expires)
            return Refuse(RefusalCodes.TokenExpired, $"join token {id} expired at {token.Expires:u}. {NewTokenAdvice}");
        if (token.Replaces.Length > 0 && !MayReplace(command, state, token.Replaces))
        {
            return Refuse(
                RefusalCodes.TokenInvalid,
                $"join token {id} is only for host {token.Replaces}, not {command.Name}. {NewTokenAdvice}"
            );
        }

        if (FindOriginal(command, state) is { } original)
        {
            return Refuse(
                RefusalCodes.IdentityChanged,
                $"{command.Name} has the same host ID as {original}, so its data directory is a copy."
            );
        }

        var enrolled = new HostEnrolled(command.Stamp, command.Name, command.KeyHash, id)
        {
            NewHost = command.NewHost,
            Replaces = FindReplaced(command, state, token),
        };
        var isRepeated = state.Enrolment.Claims.Exists(c =>
            (c.Name, c.KeyHash, c.TokenId) == (command.Name, command.KeyHash, id)
            && GetAge(c, command) < ClaimLifetime / 2
        );
        return CheckName(command, state, token) ?? Outcome.Accept<RegistryEvent>(isRepeated ? [] : [enrolled]);
    }

    /// <summary>Refuses a retired machine that returns with a new host ID but its previous certificate.</summary>
    public static Refusal? CheckKey(RegistryState state, HostId host, string keyHash) =>
        !state.Hosts.ContainsKey(host) && state.Enrolment.RetiredKeys.Contains(keyHash)
            ? new(
                RefusalCodes.Fenced,
                "this host's certificate belongs to a host that was forgotten or replaced. Run 'ipvlanctl cluster "
                    + "leave --force' here, then join with a token from 'ipvlanctl cluster token create'."
            )
            : null;

    /// <summary>Returns the registered host that a registering host has enrolled to replace, or null.</summary>
    public static HostId? GetReplaced(RegistryState state, HostId host, string name) =>
        state.Enrolment.Claims.Find(c => c.Name == name)?.Replaces is { } replaced
        && replaced != host
        && state.Hosts.ContainsKey(replaced)
            ? replaced
            : null;

    /// <summary>
    /// Returns the name of another host that has registered or is enrolling with the same ID, or null.
    /// </summary>
    private static string? FindOriginal(EnrolHost command, RegistryState state) =>
        command.NewHost is not { } host
            ? null
            : state
                .Enrolment.Claims.Where(c => c.NewHost == host && GetAge(c, command) < ClaimLifetime)
                .Select(c => c.Name)
                .Append((state.Hosts.GetValueOrDefault(host) ?? command.Published.Hosts.GetValueOrDefault(host))?.Name)
                .FirstOrDefault(name => name is not null && !HostNames.Match(command.Name, name));

    private static HostId? FindReplaced(EnrolHost command, RegistryState state, JoinTokenCreated token)
    {
        // When a request is repeated, the new host may already have registered under the name.
        if (state.Enrolment.Claims.Find(c => (c.Name, c.KeyHash) == (command.Name, command.KeyHash)) is { } earlier)
            return earlier.Replaces;
        return state
            .Hosts.Concat(state.IsInRecovery ? command.Published.Hosts : [])
            .Where(h => token.Replaces.Length > 0 && HostNames.Match(command.Name, h.Value.Name))
            .Select(h => (HostId?)h.Key)
            .FirstOrDefault();
    }

    /// <summary>
    /// Accepts the name in the token, or the registered name of the one host that it matches. Another spelling could
    /// yield a certificate that is also valid for a different host.
    /// </summary>
    private static bool MayReplace(EnrolHost command, RegistryState state, string replaced)
    {
        var hosts = state.Hosts.Values.Concat(state.IsInRecovery ? command.Published.Hosts.Values : []);
        return command.Name == replaced
            || HostNames
                .Find(replaced, hosts, h => h.Name)
                .Select(h => h.Name)
                .Distinct()
                .SequenceEqual([command.Name]);
    }

    /// <summary>Returns the refusal, or null if the host may use the name.</summary>
    private static Decision<RegistryEvent>? CheckName(EnrolHost command, RegistryState state, JoinTokenCreated token)
    {
        var (name, published) = (command.Name, state.IsInRecovery ? command.Published : Catalogue.Empty);
        if (state.Revoked.Keys.Concat(published.Revoked.Keys).FirstOrDefault(Matches) is { } revoked)
        {
            return Refuse(
                RefusalCodes.Forbidden,
                $"the name {revoked} is revoked in this cluster. Change ipvland.host.name, or run "
                    + $"'ipvlanctl access allow {revoked}' on a cluster host."
            );
        }

        var claims = state.Enrolment.Claims.FindAll(c => Matches(c.Name));
        if (claims.Exists(c => c.Name == name && c.KeyHash == command.KeyHash))
            return null;

        // A replacement token admits one key, so that two machines cannot both take the name.
        var isTaken =
            token.Replaces.Length > 0
                ? command.Reachable.Any(Matches) || claims.Exists(HasUsedUpToken)
                : state.Hosts.Values.Concat(published.Hosts.Values).Any(h => Matches(h.Name))
                    || claims.Exists(c => GetAge(c, command) < ClaimLifetime);
        return isTaken
            ? Refuse(
                RefusalCodes.HostExists,
                $"the cluster already has a host named {name}. Set a unique ipvland.host.name and restart ipvland. "
                    + "To replace that host, wait until it is unreachable and join with a token from "
                    + $"'ipvlanctl cluster token create --replace {name}'."
            )
            : null;

        bool Matches(string other) => HostNames.Match(name, other);

        // A claim from the future was made by a clock that was ahead, so it may well predate the token.
        bool HasUsedUpToken(HostEnrolled claim) =>
            claim.TokenId == EnrolmentState.GetTokenId(token.Hash)
            || (claim.Stamp.At >= token.Stamp.At && claim.Stamp.At - command.Stamp.At < ClaimLifetime);
    }

    /// <summary>Treats a claim from the future as old, so that a clock that was ahead blocks no name.</summary>
    private static TimeSpan GetAge(HostEnrolled claim, EnrolHost command) =>
        (command.Stamp.At - claim.Stamp.At).Duration();

    private static Decision<RegistryEvent> Refuse(string code, string text) =>
        Outcome.Refuse<RegistryEvent>(code, text);
}
