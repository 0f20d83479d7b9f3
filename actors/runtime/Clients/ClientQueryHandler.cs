using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Serves client queries from the read models.</summary>
internal static class ClientQueryHandler
{
    /// <summary>Leaves room for the rest of the message, or for one more endpoint with the longest names.</summary>
    private const int MaxPageBytes = ClientProtocol.MaxBytes * 3 / 4;

    private const int MaxItems = 1000;
    private const int MaxWarnings = 200;

    /// <summary>The size of a repeated field's tag and length prefix.</summary>
    private const int FieldOverheadBytes = 4;

    public static Result<Wire.Reply> Handle(Wire.Request request, NodeContext node) =>
        request.AskCase switch
        {
            Wire.Request.AskOneofCase.List => List(request.List, node),
            Wire.Request.AskOneofCase.Directory => ListDirectory(request.Directory, node.ReadModels),
            Wire.Request.AskOneofCase.Network => GetNetwork(request.Network.Network, node.ReadModels),
            Wire.Request.AskOneofCase.Endpoint => GetEndpoint(request.Endpoint.Endpoint, node.ReadModels),
            Wire.Request.AskOneofCase.Cluster => new Wire.Reply
            {
                Cluster = new()
                {
                    Self = ClientReplies.ToProto(StateItems.GetNode(node)),
                    Registry = ClientMapper.ToHostPort(node.ReadModels.Cluster.Current.Registry ?? ""),
                },
            },
            _ => new Refusal(
                RefusalCodes.RequestUnknown,
                $"host {node.HostName} does not support this request. Upgrade ipvland on that host."
            ),
        };

    /// <summary>Lists items in key order, so that paging is stable while items are added and removed.</summary>
    private static Result<Wire.Reply> List(Wire.List list, NodeContext node)
    {
        if (StateItems.List((StateItemKind)Math.Min(list.Kind, byte.MaxValue), node) is not { } all)
        {
            return new Refusal(
                RefusalCodes.RequestUnknown,
                $"host {node.HostName} does not support list kind {list.Kind}. Upgrade ipvland on that host."
            );
        }

        var (network, refusal) = ReferenceResolver.ResolveFilter(list.Network, node.ReadModels);
        if (refusal is not null)
            return refusal;
        if (network is { } id)
            all = all.Where(s => s.NetworkId == id.Value);
        return new Wire.Reply { Page = BuildPage(all, list.After, list.Limit, node.ReadModels) };
    }

    /// <param name="after">The key to continue after, or empty for the first page.</param>
    public static Wire.Page BuildPage(IEnumerable<StateItem> all, string after, uint limit, IClusterModels models)
    {
        var remaining = all.Where(s => after.Length == 0 || string.CompareOrdinal(s.Key, after) > 0);
        var page = new Wire.Page();
        var (max, bytes) = (limit is > 0 and < MaxItems ? (int)limit : MaxItems, 0);
        foreach (var view in remaining.OrderBy(s => s.Key, StringComparer.Ordinal))
        {
            var item = ClientReplies.ToProto(view.Kind, view.Key, view, models);
            bytes += item.CalculateSize() + FieldOverheadBytes;
            if (page.Items.Count == max || (bytes > MaxPageBytes && page.Items.Count > 0))
            {
                page.Next = page.Items[^1].Key;
                break;
            }

            page.Items.Add(item);
        }

        return page;
    }

    /// <summary>Lists the endpoints of all hosts, one page at a time.</summary>
    public static Result<Wire.Reply> ListDirectory(Wire.ListDirectory request, IClusterModels models)
    {
        var (network, refusal) = ReferenceResolver.ResolveFilter(request.Network, models);
        if (refusal is not null)
            return refusal;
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

        return new Wire.Reply { Directory = page };
    }

    private static List<string> GetWarnings(IClusterModels models)
    {
        List<string> all = [.. DirectoryListing.ListHosts(models).Select(h => h.Reason).Where(r => r.Length > 0)];
        return all.Count <= MaxWarnings
            ? all
            : [.. all[..MaxWarnings], $"{all.Count - MaxWarnings} more hosts are stale or missing."];
    }

    private static Result<Wire.Reply> GetEndpoint(string reference, IContainerModels models) =>
        ReferenceResolver
            .ResolveEndpoint(reference, models)
            .Map(e => new Wire.Reply
            {
                Endpoint = ClientMapper.ToProto(new EndpointListBuilder(models).GetSummary(e), e, models),
            });

    private static Result<Wire.Reply> GetNetwork(string reference, IRouteModels models)
    {
        var (id, refusal) = ReferenceResolver.ResolveNetwork(reference, models);
        return refusal is null && StateItems.ListNetworks(models).FirstOrDefault(n => n.Id == id.Value) is { } view
            ? new Wire.Reply { Network = BuildNetworkDetail(view, id, models) }
            : refusal ?? new(RefusalCodes.NetworkUnknown, $"network {reference} has just been removed.");
    }

    private static Wire.NetworkDetail BuildNetworkDetail(NetworkSummary view, NetworkId id, IClusterModels models)
    {
        var local = models.View.Current.Networks.GetValueOrDefault(id);
        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        var spec = local?.Spec ?? entry!.Spec;
        var (_, kind, parentCreated) = StateItems.GetParent(id, spec, models);
        var exportName = NetworkNames.GetUniqueName(id, spec.Name, models);
        return new()
        {
            Network = ClientMapper.ToProto(view),
            CreatedMs = (local?.Created ?? entry!.Created).ToUnixTimeMilliseconds(),
            Flag = StateItems.FormatEnum(spec.Flag),
            Internal = spec.Internal,
            Mtu = (uint)(spec.Settings.Mtu ?? 0),
            ParentKind = kind,
            ParentMade = parentCreated,
            Subnets = { spec.Subnets.Select(ClientReplies.ToProto) },
            Options = { ClientReplies.ToPairs(spec.Options) },
            Labels = { ClientReplies.ToPairs(spec.Labels) },
            ExportName = exportName == spec.Name ? "" : exportName,
        };
    }
}
