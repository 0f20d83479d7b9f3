using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Changes to existing networks.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>
    /// Changes a network on all hosts. Completes once the change is persisted and the target host has applied it.
    /// </summary>
    public async Task<NetworkUpdateResult> UpdateNetwork(UpdateNetwork update, CancellationToken cancel = default)
    {
        var request = new Wire.UpdateNetwork
        {
            Add = ToWire
                .Convert(
                    new CreateNetwork(update.Network)
                    {
                        Subnets = update.AddSubnets,
                        Gateways = update.Gateways,
                        IpRanges = update.IpRanges,
                        AuxAddresses = update.AuxAddresses,
                        Options = update.Options,
                        Labels = update.Labels,
                    }
                )
                .CreateNetwork,
            RemoveSubnets = { update.RemoveSubnets },
            RemoveIpRanges = { update.RemoveIpRanges },
            RemoveAuxAddresses = { update.RemoveAuxAddresses },
            RemoveOptions = { update.RemoveOptions },
            RemoveLabels = { update.RemoveLabels },
            DryRun = update.DryRun,
        };
        if (update.Revision is { } revision)
            request.Revision = revision;
        var reply = Require((await SendWithoutRetry(new() { UpdateNetwork = request }, cancel)).NetworkUpdated);
        return new(
            FromWire.Ref(Require(reply.Network)),
            reply.Revision,
            [.. reply.Changes.Select(FromWire.Change)],
            [.. reply.Warnings]
        );
    }

    /// <summary>Asks every host for its state of a network.</summary>
    /// <param name="network">A network name, ID or unique ID prefix.</param>
    public async Task<IReadOnlyList<NetworkHostInfo>> NetworkHosts(
        string network,
        CancellationToken cancel = default
    ) =>
        [
            .. Require(
                (await SendIdempotent(new() { NetworkHosts = new() { Network = network } }, cancel)).NetworkHosts
            )
                .Hosts.Select(h => new NetworkHostInfo(
                    h.Host,
                    h.State,
                    h.Reason,
                    h.Parent,
                    h.HasEndpoints ? h.Endpoints : null,
                    h.HasRevision ? h.Revision : null
                )),
        ];
}
