namespace IpvlanActors.Domain.Runtimes;

/// <summary>
/// The network that one CNI call describes. Unlike a network, a definition is not unique: several may use one subnet,
/// and the same name may mean another parent or subnet on each host.
/// </summary>
/// <param name="Request">The definition without its MTU, which an existing network need not match.</param>
/// <param name="Spec">The validated definition, including its MTU.</param>
/// <param name="Addresses">The addresses that another plugin has assigned, or empty.</param>
public sealed record CniDefinition(NetworkRequest Request, NetworkSpec Spec, ImmutableArray<Ip> Addresses)
{
    public string Name => Spec.Name;

    /// <summary>Whether another plugin chooses the addresses, gateways and routes.</summary>
    public bool IsDelegated => Request.Labels[CniConventions.Label] != CniConventions.BuiltInIpam;

    /// <summary>The subnets that the endpoint needs. A delegated definition may list more for later use.</summary>
    public IEnumerable<SubnetSpec> Subnets => Spec.Subnets.Where(s => !IsDelegated || Addresses.Any(s.Prefix.Contains));

    public static bool IsDescribedBy(ExpectedNetwork? expected) =>
        expected is { CreateIfMissing: true } && expected.Definition.Labels.ContainsKey(CniConventions.Label);

    /// <param name="addresses">The addresses in the join request.</param>
    /// <returns>The definition, or null and at least one refusal.</returns>
    public static (CniDefinition? Definition, ImmutableArray<Refusal> Refusals) Read(
        NetworkRequest request,
        IEnumerable<string> addresses
    )
    {
        var (spec, refusals) = NetworkSpecReader.Read(request);
        if (spec is null)
            return (null, refusals);
        var definition = new CniDefinition(
            request with
            {
                Options = request.Options.Remove(NetworkOptions.Mtu.Key),
            },
            spec,
            []
        );
        var assigned = addresses.Select(text => Ip.TryParse(text, out var ip) ? ip : (Ip?)null).OfType<Ip>();
        return (definition.IsDelegated ? definition with { Addresses = [.. assigned] } : definition, []);
    }

    /// <summary>Returns whether the network already has everything that the endpoint needs from its subnets.</summary>
    public bool IsCoveredBy(NetworkSpec network) => Subnets.All(s => IsCovered(s, network));

    public bool IsCovered(SubnetSpec subnet, NetworkSpec network) =>
        IsDelegated
            ? Addresses.Where(subnet.Prefix.Contains).All(a => network.FindSubnet(a) is not null)
            : network.Subnets.Any(s => s.Prefix == subnet.Prefix);

    /// <summary>Returns a subnet's gateway if the definition specifies it, or null if it is only the default.</summary>
    public Ip? GetExplicitGateway(SubnetSpec subnet) =>
        Request.Gateways.Any(text => Ip.TryParse(text, out var ip) && ip == subnet.Gateway) ? subnet.Gateway : null;

    /// <summary>Returns the request with only the given subnets and their gateways.</summary>
    public NetworkRequest RestrictTo(IReadOnlyList<SubnetSpec> subnets) =>
        Request with
        {
            Subnets = [.. subnets.Select(s => s.Prefix.ToString())],
            Gateways = [.. subnets.Select(GetExplicitGateway).OfType<Ip>().Distinct().Select(g => g.ToString())],
            Ranges = [.. subnets.Where(s => s.Range is not null).Select(s => $"{s.Range}")],
            Ipv4 = subnets.Count == 0 || Spec.UsesDhcp || subnets.Any(s => s.Prefix.Family == IpFamily.V4),
        };

    /// <summary>
    /// Narrows requests for any address to the definition's subnets, so that the endpoint gets none from a subnet that
    /// another definition added. An operator's network of the same name is used as a whole.
    /// </summary>
    public ImmutableArray<string> NarrowRequests(ImmutableArray<string> requests, NetworkSpec network) =>
        IsDelegated || Spec.Subnets.IsEmpty || (network.Name == Name && !CniPlanner.IsAdaptable(network))
            ? requests
            : [.. requests.Select(text => Narrow(text, network)).OfType<string>()];

    /// <returns>The narrowed request, or null if the definition has no subnet in it.</returns>
    private string? Narrow(string text, NetworkSpec network)
    {
        if (!text.Contains('/', StringComparison.Ordinal) || !Prefix.TryParseExact(text, out var request))
            return text;
        var own = Spec.Subnets.Select(s => s.Prefix).Where(p => request.Contains(p)).ToList();
        var others = network.Subnets.Select(s => s.Prefix).Except(own).ToList();
        if (!others.Exists(request.Overlaps))
            return text;
        if (own.Count == 0)
            return null;
        var enclosing = own[0];
        while (!own.TrueForAll(p => enclosing.Contains(p)))
            enclosing = Prefix.Create(enclosing.First, enclosing.Length - 1);
        return (others.Exists(enclosing.Overlaps) ? own[0] : enclosing).ToString();
    }
}
