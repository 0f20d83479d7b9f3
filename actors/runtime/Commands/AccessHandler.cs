using System.Security.Cryptography;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Revokes certificates and tokens in the whole cluster, and allows them again.</summary>
internal sealed class AccessHandler(NodeContext node, CommandBackend backend)
{
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(10);

    public Task<Result<JoinTokenList>> Handle(EnrolmentCommand command) => backend.AskRegistry(command.Request);

    public async Task<Result<AccessReply>> Handle(ChangeAccessCommand command)
    {
        var holder = NormalizeHolder(command.Holder);
        if (holder.Length == 0 || holder.Any(char.IsWhiteSpace))
        {
            return Refuse(
                $"'{command.Holder}' is not a valid name or SHA-256 fingerprint. Specify the name in the certificate "
                    + "or token, or the output of 'openssl x509 -fingerprint -sha256'."
            );
        }

        if (command.IsRevoked && CheckCanBeUndone(holder) is { } irreversible)
            return irreversible;

        var changed = await backend.AskRegistry(
            new ChangeAccessRequest(node.Now(Principal.Current.Name), holder, command.IsRevoked)
        );
        if (changed.Refused is { } refused)
            return refused;
        var models = node.ReadModels;
        return await models.WaitUntil(() => models.Catalogue.Current.Version >= changed.Value.Version, CatalogueTimeout)
            ? new AccessReply(holder)
            : new Refusal(
                RefusalCodes.NotReady,
                "the registry recorded the change, but this host has not received it yet. Check with "
                    + "'ipvlanctl access ls'."
            );
    }

    /// <summary>Checks names only. The registry also checks its certificate, but not before version 0.11.</summary>
    private Refusal? CheckCanBeUndone(string holder)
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

    private static Refused Refuse(string reason) => new(new Refusal(RefusalCodes.RequestInvalid, reason));
}
