using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Directory;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Serves the endpoints of all hosts to clients, one page at a time.</summary>
internal static class ClientDirectory
{
    /// <summary>Leaves room for one more endpoint with the longest possible names.</summary>
    private const int MaxPageBytes = ClientProtocol.MaxBytes * 3 / 4;

    private const int MaxWarnings = 200;

    /// <summary>The size of a repeated field's tag and length prefix.</summary>
    private const int FieldOverheadBytes = 4;

    public static Wire.Reply List(Wire.ListDirectory request, ReadModels models)
    {
        var endpoints = DirectoryListing.ListEndpointsAfter(request.After, models);
        if (request.Network.Length > 0)
        {
            var (network, refusal) = ReferenceResolver.ResolveNetwork(request.Network, models);
            if (refusal is not null)
                return ClientReplies.Refused(refusal);
            endpoints = endpoints.Where(e => e.Entry.Network == network);
        }

        var page = new Wire.DirectoryPage { Warnings = { request.After.Length == 0 ? GetWarnings(models) : [] } };
        var bytes = page.CalculateSize();
        foreach (var endpoint in endpoints)
        {
            page.Endpoints.Add(ToProto(endpoint));
            bytes += page.Endpoints[^1].CalculateSize() + FieldOverheadBytes;
            if (bytes > MaxPageBytes)
            {
                page.Next = endpoint.Key;
                break;
            }
        }

        return new() { Directory = page };
    }

    public static Wire.ContainerNames? ToProto(EndpointNames names) =>
        names.IsEmpty
            ? null
            : new()
            {
                Runtime = names.Runtime,
                Container = names.Container,
                ContainerId = names.ContainerId,
                Network = names.Network,
                Aliases = { names.Aliases },
                Service = names.Service,
                Project = names.Project,
                Pod = names.Pod,
                Namespace = names.Namespace,
            };

    private static List<string> GetWarnings(ReadModels models)
    {
        List<string> all = [.. DirectoryListing.ListHosts(models).Select(h => h.Reason).Where(r => r.Length > 0)];
        return all.Count <= MaxWarnings
            ? all
            : [.. all[..MaxWarnings], $"{all.Count - MaxWarnings} more hosts are stale or missing."];
    }

    private static Wire.DirectoryEndpoint ToProto(ListedEndpoint e) =>
        new()
        {
            Id = e.Entry.Endpoint.Value,
            Name = e.Entry.Name,
            DisplayName = e.Entry.DisplayName,
            NetworkId = e.Entry.Network.Value,
            Network = e.NetworkName,
            HostId = e.Entry.Host.ToString(),
            Host = e.HostName,
            Addresses = { e.Entry.AllAddresses.Select(a => a.ToString()) },
            State = e.State,
            Stale = e.IsStale,
            Names = ToProto(e.Entry.Names),
        };
}
