namespace IpvlanActors.Runtime.Watching;

/// <summary>Lists the networks with the endpoints and addresses that they have on all hosts.</summary>
public static class NetworkListBuilder
{
    public static IEnumerable<NetworkSummary> Build(IRouteModels models)
    {
        var (catalogue, endpoints) = (models.Catalogue.Current, ListAddresses(models));
        return from row in StateItems.ListNetworks(models)
            let id = NetworkId.Parse(row.Id)
            let members = endpoints[catalogue.GetKey(id)]
            select row with
            {
                ClusterEndpoints = catalogue.Hosts.Count < 2 ? null : members.Count(),
                Usage = models.GetSpec(id) is { } spec ? [.. GetUsage(spec, members)] : [],
            };
    }

    /// <summary>
    /// Returns the addresses of each endpoint, by the catalogue's ID of its network. This host's come from its journal,
    /// because the directory lags.
    /// </summary>
    public static ILookup<NetworkId, IEnumerable<InterfaceAddress>> ListAddresses(IClusterModels models)
    {
        var (view, directory, catalogue) = (models.View.Current, models.Directory.Current, models.Catalogue.Current);
        return directory
            .Hosts.Where(host => host != view.Host.Id && !models.IsHostForgotten(host))
            .SelectMany(directory.GetEndpoints)
            .Select(e => (e.Network, e.AllAddresses))
            .Concat(view.Endpoints.Values.Select(e => (Network: catalogue.GetKey(e.Network), e.AllAddresses)))
            .ToLookup(e => e.Network, e => e.AllAddresses);
    }

    /// <summary>Measures the subnets from which ipvland allocates, or their ranges if they have any.</summary>
    public static IEnumerable<SubnetUsage> GetUsage(
        NetworkSpec spec,
        IEnumerable<IEnumerable<InterfaceAddress>> endpoints
    ) =>
        from subnet in spec.Subnets
        where !(spec.UsesDhcp && subnet.Prefix.Family == IpFamily.V4)
        let range = subnet.Range ?? subnet.Prefix
        select new SubnetUsage(
            subnet.Prefix.ToString(),
            subnet.Range?.ToString() ?? "",
            endpoints.Sum(addresses => addresses.Count(a => range.Contains(a.Address))),
            GetSize(subnet, range)
        );

    private static double GetSize(SubnetSpec subnet, AddressRange range)
    {
        var first = range.First > subnet.FirstUsable ? range.First : subnet.FirstUsable;
        var last = range.Last < subnet.LastUsable ? range.Last : subnet.LastUsable;
        return AddressRange.Create(first, last) is { } usable
            ? usable.CountPrefixes(first.BitWidth) - subnet.CountReserved(first, last)
            : 0;
    }
}
