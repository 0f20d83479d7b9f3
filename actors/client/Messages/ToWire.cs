using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Client.Messages;

/// <summary>Converts public request types to wire messages. Mapperly generates the partial method.</summary>
[Mapper(AllowNullPropertyAssignment = false, AutoUserMappings = false)]
internal static partial class ToWire
{
    public static Wire.CreateNetwork Convert(CreateNetwork network) =>
        new()
        {
            Name = network.Name,
            Subnets = { network.Subnets },
            Gateways = { network.Gateways },
            IpRanges = { network.IpRanges },
            AuxAddresses = { ToPairs(network.AuxAddresses) },
            Internal = network.Internal,
            NoIpv4 = !network.Ipv4,
            Options = { ToPairs(network.Options) },
            Labels = { ToPairs(network.Labels) },
            Key = network.Key,
        };

    public static Wire.EndpointRef FindEndpoint(string reference) => new() { Endpoint = reference, AnyHost = true };

    public static Wire.UpdateNetwork Convert(UpdateNetwork update)
    {
        var add = new CreateNetwork(update.Network)
        {
            Subnets = update.AddSubnets,
            Gateways = update.Gateways,
            IpRanges = update.IpRanges,
            AuxAddresses = update.AuxAddresses,
            Options = update.Options,
            Labels = update.Labels,
        };
        var request = new Wire.UpdateNetwork
        {
            Add = Convert(add),
            RemoveSubnets = { update.RemoveSubnets },
            RemoveIpRanges = { update.RemoveIpRanges },
            RemoveAuxAddresses = { update.RemoveAuxAddresses },
            RemoveOptions = { update.RemoveOptions },
            RemoveLabels = { update.RemoveLabels },
            DryRun = update.DryRun,
        };
        if (update.Revision is { } revision)
            request.Revision = revision;
        return request;
    }

    /// <exception cref="ArgumentException">A definition has an idempotency key.</exception>
    public static Wire.ApplyNetworks Convert(ApplyNetworks networks)
    {
        if (networks.Networks.FirstOrDefault(n => n.Key.Length > 0) is { } keyed)
        {
            throw new ArgumentException(
                $"network {keyed.Name} has an idempotency key, which ApplyNetworks does not use. Remove it.",
                nameof(networks)
            );
        }

        return new()
        {
            Networks = { networks.Networks.Select(Convert) },
            External = { networks.External },
            Project = networks.Project,
            DryRun = networks.DryRun,
            Prune = networks.Prune,
        };
    }

    public static Wire.Request Convert(JoinEndpoint endpoint) => new() { JoinEndpoint = CopyFields(endpoint) };

    public static Wire.Request Convert(FollowFrom from, TimeSpan wait)
    {
        var follow = new Wire.Follow
        {
            Network = from.Network,
            Endpoint = from.Endpoint,
            Kinds = { from.Kinds.Select(k => (uint)k) },
            WaitMs = (uint)wait.TotalMilliseconds,
            Registry = from.IsRegistry,
            Retained = from.IncludesRetained,
            InParts = from is { IsTyped: true, IsRegistry: true },
        };
        if (from.Events is not null)
            follow.Events = from.Events;
        if (from.State is not null)
            follow.State = from.State;
        if (from.Since is { } since)
            follow.SinceMs = since.ToUnixTimeMilliseconds();
        if (from.Until is { } until)
            follow.UntilMs = until.ToUnixTimeMilliseconds();
        return new() { Follow = follow };
    }

    public static string GetOrCreateKey(string key) => key.Length > 0 ? key : Guid.NewGuid().ToString("N");

    [MapperIgnoreSource(nameof(JoinEndpoint.Host))]
    [MapperIgnoreSource(nameof(JoinEndpoint.Traceparent))]
    private static partial Wire.JoinEndpoint CopyFields(JoinEndpoint endpoint);

    private static IEnumerable<Wire.Pair> ToPairs(IReadOnlyDictionary<string, string> pairs) =>
        pairs.OrderBy(p => p.Key, StringComparer.Ordinal).Select(p => new Wire.Pair { Key = p.Key, Value = p.Value });
}
