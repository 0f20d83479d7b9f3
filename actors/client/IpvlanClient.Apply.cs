using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Declarative management of networks.</summary>
public sealed partial class IpvlanClient
{
    /// <summary>
    /// Creates, updates and optionally removes networks to match their definitions. The host checks all changes before
    /// it makes the first one.
    /// </summary>
    /// <exception cref="ArgumentException">A definition has an idempotency key.</exception>
    /// <exception cref="IpvlanRefusedException">
    /// Nothing was changed, unless the code is <c>apply-incomplete</c>, whose text lists the changes that were made.
    /// </exception>
    public async Task<ApplyResult> ApplyNetworks(ApplyNetworks networks, CancellationToken cancel = default)
    {
        if (networks.Networks.FirstOrDefault(n => n.Key.Length > 0) is { } keyed)
        {
            throw new ArgumentException(
                $"network {keyed.Name} has an idempotency key, which ApplyNetworks does not use. Remove it.",
                nameof(networks)
            );
        }

        var request = new Wire.ApplyNetworks
        {
            Networks = { networks.Networks.Select(n => ToWire.Convert(n).CreateNetwork) },
            External = { networks.External },
            Project = networks.Project,
            DryRun = networks.DryRun,
            Prune = networks.Prune,
        };
        return FromWire.Applied(Require((await SendWithoutRetry(new() { ApplyNetworks = request }, cancel)).Applied));
    }

    /// <summary>Returns a network's definition. Applying it changes nothing.</summary>
    /// <param name="network">A network name, ID or unique ID prefix.</param>
    public async Task<CreateNetwork> ExportNetwork(string network, CancellationToken cancel = default)
    {
        var detail = await Network(network, cancel);
        return new(detail.Network.Name)
        {
            Subnets = [.. detail.Subnets.Select(s => s.Prefix)],
            Gateways = [.. detail.Subnets.Select(s => s.Gateway).Where(g => g.Length > 0).Distinct()],
            IpRanges = [.. detail.Subnets.Select(s => s.IpRange).Where(r => r.Length > 0)],
            AuxAddresses = detail.Subnets.SelectMany(s => s.AuxAddresses).ToDictionary(StringComparer.Ordinal),
            Internal = detail.Internal,
            Ipv4 =
                detail.Subnets.Any(s => !s.Prefix.Contains(':', StringComparison.Ordinal))
                || detail.Options.GetValueOrDefault("addresses") == "dhcp",
            Options = detail.Options,
            Labels = detail.Labels.Where(l => !IsUsageLabel(l.Key)).ToDictionary(StringComparer.Ordinal),
        };
    }

    /// <summary>Matches the labels that record which container runtimes share a network.</summary>
    private static bool IsUsageLabel(string key) =>
        key == "ipvland.released-by" || key.StartsWith("ipvland.user.", StringComparison.Ordinal);
}
