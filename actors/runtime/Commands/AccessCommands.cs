using System.Security.Cryptography;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Revokes or restores a credential holder's access on all hosts. Replies once the reachable hosts enforce it.
/// </summary>
/// <param name="Holder">A name, or the hexadecimal SHA-256 hash of one certificate or token.</param>
public sealed record ChangeAccessCommand(string Holder, bool IsRevoked) : AdminCommand<AccessReply>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("holder", Holder));

    public override async Task<Result<AccessReply>> Handle(CommandContext context)
    {
        var holder = NormalizeHolder(Holder);
        if (holder.Length == 0 || holder.Any(char.IsWhiteSpace))
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                $"'{Holder}' is not a valid name or SHA-256 fingerprint. Specify the name in the certificate "
                    + "or token, or the output of 'openssl x509 -fingerprint -sha256'."
            );
        }

        if (IsRevoked && CheckCanBeUndone(holder, context.Node) is { } irreversible)
            return irreversible;

        var changed = new HashSet<string>();
        for (var next = holder; next is not null; next = FindUnchangedRenewal(holder, changed, context.Models))
        {
            changed.Add(next);
            if (await Change(next, context) is { } refused)
                return refused;
        }

        return new AccessReply(holder) { PendingHosts = await context.WaitForHosts(ConfigurationPart.Revocations) };
    }

    private string? FindUnchangedRenewal(string holder, HashSet<string> changed, ReadModels models) =>
        CredentialRules
            .GetRenewals(models.Catalogue.Current, holder)
            .Except(changed)
            .FirstOrDefault(fingerprint => models.Catalogue.Current.Revoked.ContainsKey(fingerprint) != IsRevoked);

    private async Task<Refused?> Change(string holder, CommandContext context)
    {
        var changed = await context.AskRegistry(new ChangeAccessRequest(context.Now(), holder, IsRevoked));
        if (changed.Refused is not null || await context.WaitForCatalogue(changed.Value.Version))
            return changed.Refused;
        const string Text =
            "the registry recorded the change, but this host has not received it yet. Check with "
            + "'ipvlanctl access ls'.";
        return new(new Refusal(RefusalCodes.NotReady, Text));
    }

    /// <summary>Checks names only. The registry also checks its certificate.</summary>
    private static Refusal? CheckCanBeUndone(string holder, NodeContext node)
    {
        var cluster = node.ReadModels.Cluster.Current;
        var registry =
            cluster.IsRegistryHere ? node.HostName
            : cluster.Members.FirstOrDefault(m => m.Address == cluster.Registry)?.Host is { } id
                ? KnownMembers.GetName(id, node.ReadModels)
            : null;
        if (registry is not null && HostNames.Match(holder, registry))
            return Revocations.RefuseRegistryHost(holder, registry);
        return HostNames.Match(holder, node.HostName)
            ? new(
                RefusalCodes.RequestInvalid,
                $"cannot revoke {holder} on that host itself: it would be disconnected from the cluster and unable "
                    + "to undo the change. Run the command on another host."
            )
            : null;
    }

    /// <summary>Normalizes a SHA-256 fingerprint, which may contain colons and uppercase digits.</summary>
    private static string NormalizeHolder(string holder)
    {
        var hex = holder.Split('=')[^1].Replace(":", "", StringComparison.Ordinal);
        return hex.Length == SHA256.HashSizeInBytes * 2 && hex.All(char.IsAsciiHexDigit)
            ? hex.ToLowerInvariant()
            : holder;
    }
}

public sealed record AccessReply(string Holder)
{
    public ImmutableArray<PendingHost> PendingHosts { get; init; } = [];
}

/// <summary>Sends a request about join tokens to the registry.</summary>
public sealed record EnrolmentCommand(IEnrolmentRequest Request) : AdminCommand<JoinTokenList>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    public override Task<Result<JoinTokenList>> Handle(CommandContext context) => context.AskRegistry(Request);
}

/// <summary>Records a client certificate in the registry.</summary>
public sealed record RecordCredentialCommand(RecordCredentialRequest Request)
    : AdminCommand<AccessChanged>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    public override Task<Result<AccessChanged>> Handle(CommandContext context) => context.AskRegistry(Request);
}
