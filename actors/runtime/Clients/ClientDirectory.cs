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
        var (network, refusal) = ReferenceResolver.ResolveFilter(request.Network, models);
        if (refusal is not null)
            return ClientReplies.Refused(refusal);
        var page = new Wire.DirectoryPage { Warnings = { request.After.Length == 0 ? GetWarnings(models) : [] } };
        var bytes = page.CalculateSize();
        foreach (var endpoint in DirectoryListing.ListEndpoints(models, request.After, network))
        {
            page.Endpoints.Add(ClientMapper.ToDirectoryEndpoint(endpoint));
            bytes += page.Endpoints[^1].CalculateSize() + FieldOverheadBytes;
            if (bytes > MaxPageBytes)
            {
                page.Next = DirectoryListing.GetKey(endpoint);
                break;
            }
        }

        return new() { Directory = page };
    }

    private static List<string> GetWarnings(ReadModels models)
    {
        List<string> all = [.. DirectoryListing.ListHosts(models).Select(h => h.Reason).Where(r => r.Length > 0)];
        return all.Count <= MaxWarnings
            ? all
            : [.. all[..MaxWarnings], $"{all.Count - MaxWarnings} more hosts are stale or missing."];
    }
}
