using System.Security.Cryptography;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Revokes certificates and tokens in the whole cluster, and allows them again.</summary>
internal sealed class AccessHandler(NodeContext node, CommandBackend backend)
{
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(10);

    public async Task<object> Handle(ChangeAccessCommand command)
    {
        var holder = Read(command.Holder);
        if (holder.Length == 0 || holder.Any(char.IsWhiteSpace))
        {
            return Refuse(
                $"'{command.Holder}' is neither a name nor the SHA-256 of a certificate or token: give the name in "
                    + "it, or what openssl x509 -fingerprint -sha256 prints."
            );
        }

        if (command.IsRevoked && holder == node.HostName)
        {
            return Refuse(
                $"{holder} is this host, which would be cut off from the cluster and could not take it back: ask on "
                    + "another host."
            );
        }

        var (changed, refusal) = await backend.AskRegistry<AccessChanged>(
            new ChangeAccessRequest(node.Now(Asker.Current.Name), holder, command.IsRevoked)
        );
        if (changed is null)
            return new Refused(refusal!);
        var models = node.ReadModels;
        return await models.WaitUntil(() => models.Catalogue.Current.Version >= changed.Version, CatalogueTimeout)
            ? new AccessReply(holder)
            : new Refused(
                new Refusal(
                    RefusalCodes.NotReady,
                    $"the registry has written it down, but this host has not heard of it yet: ipvlanctl access ls "
                        + "shows when it has."
                )
            );
    }

    /// <summary>Normalizes a SHA-256 fingerprint, which may contain colons and uppercase digits.</summary>
    private static string Read(string holder)
    {
        var hex = holder.Split('=')[^1].Replace(":", "", StringComparison.Ordinal);
        return hex.Length == SHA256.HashSizeInBytes * 2 && hex.All(char.IsAsciiHexDigit)
            ? hex.ToLowerInvariant()
            : holder;
    }

    private static Refused Refuse(string why) => new(new Refusal(RefusalCodes.RequestInvalid, why));
}
