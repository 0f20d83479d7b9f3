using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Revokes the profiles and join tokens that end with their host or their CA.</summary>
/// <param name="Host">The name of the host that issued them, or null for all.</param>
public sealed record RevokeIssuedAccessCommand(string? Host) : AdminCommand<IssuedAccessRevoked>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("host", Host));

    public override async Task<Result<IssuedAccessRevoked>> Handle(CommandContext context)
    {
        var tokens = await context.AskRegistry(new ListJoinTokensRequest(context.Now()));
        if (tokens.Refused is { } unlisted)
            return unlisted;
        var (catalogue, now, version) = (context.Models.Catalogue.Current, context.Now().At, 0L);
        foreach (var token in tokens.Value.Tokens)
        {
            var request = new RevokeJoinTokenRequest(context.Now(), EnrolmentState.GetTokenId(token.Hash));
            var isEnded = Host is null || HostNames.Match(Host, catalogue.HostName(token.Stamp.Host));
            if (isEnded && (await context.AskRegistry(request)).Refused is { } refused)
                return refused;
        }

        var profiles = catalogue
            .Credentials.Values.Where(c => Host is null || CredentialRules.IsFromHost(c.Stamp.Asker, Host))
            .SelectMany(c => CredentialRules.GetRenewals(catalogue, c.Fingerprint).Append(c.Fingerprint))
            .Except(catalogue.Revoked.Keys)
            .Select(fingerprint => catalogue.Credentials[fingerprint])
            .Where(c => now < c.Expires && (Host is not null || !catalogue.Revoked.ContainsKey(c.Name)))
            .ToList();
        foreach (var profile in profiles)
        {
            var changed = await context.AskRegistry(new ChangeAccessRequest(context.Now(), profile.Fingerprint, true));
            if (changed.Refused is { } refused)
                return refused;
            version = changed.Value.Version;
        }

        return await context.WaitForCatalogue(version)
            ? new IssuedAccessRevoked(
                [.. profiles.Select(c => c.Name).Distinct().Order(StringComparer.Ordinal)],
                await context.WaitForHosts(ConfigurationPart.Revocations)
            )
            : new Refusal(RefusalCodes.NotReady, "this host has not received the revocations yet. Repeat the command.");
    }
}

/// <param name="Profiles">The names of the profiles that were valid until now.</param>
public sealed record IssuedAccessRevoked(ImmutableArray<string> Profiles, ImmutableArray<PendingHost> PendingHosts);
