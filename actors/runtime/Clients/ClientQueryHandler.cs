using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Serves client queries from the read models.</summary>
internal static class ClientQueryHandler
{
    /// <summary>Leaves room for the rest of the message.</summary>
    private const int MaxPageBytes = ClientProtocol.MaxBytes * 3 / 4;

    private const int MaxItems = 1000;

    public static Result<Wire.Reply> Handle(Wire.Request request, NodeContext node) =>
        request.AskCase switch
        {
            Wire.Request.AskOneofCase.List => List(request.List, node),
            Wire.Request.AskOneofCase.Directory => ClientDirectory.List(request.Directory, node.ReadModels),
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
                $"host {node.HostName} does not support this request because its ipvland is older than the client. "
                    + "Upgrade ipvland on that host."
            ),
        };

    /// <summary>Lists items in key order, so that paging is stable while items are added and removed.</summary>
    private static Result<Wire.Reply> List(Wire.List list, NodeContext node)
    {
        if (StateItems.List((StateItemKind)Math.Min(list.Kind, byte.MaxValue), node) is not { } all)
        {
            return new Refusal(
                RefusalCodes.RequestUnknown,
                $"host {node.HostName} does not support list kind {list.Kind} because its ipvland is older than "
                    + "the client. Upgrade ipvland on that host."
            );
        }

        var (network, refusal) = ReferenceResolver.ResolveFilter(list.Network, node.ReadModels);
        if (refusal is not null)
            return refusal;
        if (network is { } id)
            all = all.Where(s => s.NetworkId == id.Value);
        var remaining = all.Where(s => list.After.Length == 0 || string.CompareOrdinal(s.Key, list.After) > 0);
        return new Wire.Reply { Page = BuildPage(remaining, list.Limit, node.ReadModels) };
    }

    private static Wire.Page BuildPage(IEnumerable<StateItem> all, uint limit, ReadModels models)
    {
        var page = new Wire.Page();
        var (max, bytes) = (limit is > 0 and < MaxItems ? (int)limit : MaxItems, 0);
        foreach (var view in all.OrderBy(s => s.Key, StringComparer.Ordinal))
        {
            var item = ClientReplies.ToProto(view.Kind, view.Key, view, models);
            bytes += item.CalculateSize() + 4; // protobuf tag and length prefix
            if (page.Items.Count == max || (bytes > MaxPageBytes && page.Items.Count > 0))
            {
                page.Next = page.Items[^1].Key;
                break;
            }

            page.Items.Add(item);
        }

        return page;
    }

    private static Result<Wire.Reply> GetEndpoint(string reference, ReadModels models) =>
        ReferenceResolver
            .ResolveEndpoint(reference, models)
            .Map(e => new Wire.Reply
            {
                Endpoint = ClientMapper.ToProto(new EndpointListBuilder(models).GetSummary(e), e, models),
            });

    private static Result<Wire.Reply> GetNetwork(string reference, ReadModels models)
    {
        var (id, refusal) = ReferenceResolver.ResolveNetwork(reference, models);
        return refusal is null && StateItems.ListNetworks(models).FirstOrDefault(n => n.Id == id.Value) is { } view
            ? new Wire.Reply { Network = BuildNetworkDetail(view, id, models) }
            : refusal ?? new(RefusalCodes.NetworkUnknown, $"network {reference} has just been removed.");
    }

    private static Wire.NetworkDetail BuildNetworkDetail(NetworkSummary view, NetworkId id, ReadModels models)
    {
        var local = models.View.Current.Networks.GetValueOrDefault(id);
        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        var spec = local?.Spec ?? entry!.Spec;
        var (_, kind, parentCreated) = StateItems.GetParent(id, spec, models);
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
        };
    }
}
