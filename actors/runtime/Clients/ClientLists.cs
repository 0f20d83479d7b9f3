using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Serves client queries from the read models.</summary>
internal static class ClientLists
{
    /// <summary>Leaves room for the rest of the message.</summary>
    private const int MaxPage = ClientProtocol.MaxBytes * 3 / 4;

    private const int MaxItems = 1000;

    public static Wire.Reply Answer(Wire.Request request, NodeContext node) =>
        request.AskCase switch
        {
            Wire.Request.AskOneofCase.List => List(request.List, node),
            Wire.Request.AskOneofCase.Network => Network(request.Network.Network, node.ReadModels),
            Wire.Request.AskOneofCase.Endpoint => Endpoint(request.Endpoint.Endpoint, node.ReadModels),
            Wire.Request.AskOneofCase.Cluster => new()
            {
                Cluster = new()
                {
                    Self = ClientReplies.Of(Showing.Node(node)),
                    Registry = ClientReplies.WithoutSystem(node.ReadModels.Cluster.Current.Registry ?? ""),
                },
            },
            _ => ClientReplies.Refused(
                new(
                    RefusalCodes.RequestUnknown,
                    $"host {node.HostName} does not support this request because its ipvland is older than the client. "
                        + "Upgrade ipvland on that host."
                )
            ),
        };

    /// <summary>Lists items in key order, so that paging is stable while items are added and removed.</summary>
    private static Wire.Reply List(Wire.List list, NodeContext node)
    {
        if (All((ShownKind)Math.Min(list.Kind, byte.MaxValue), node) is not { } all)
        {
            return ClientReplies.Refused(
                new(
                    RefusalCodes.RequestUnknown,
                    $"host {node.HostName} does not support list kind {list.Kind} because its ipvland is older than "
                        + "the client. Upgrade ipvland on that host."
                )
            );
        }

        if (list.Network.Length > 0)
        {
            var (network, refusal) = References.Network(list.Network, node.ReadModels);
            if (refusal is not null)
                return ClientReplies.Refused(refusal);
            all = all.Where(s => s.OfNetwork == network);
        }

        return new()
        {
            Page = Page(
                all.Where(s => list.After.Length == 0 || string.CompareOrdinal(s.Key, list.After) > 0),
                list.Limit,
                node.ReadModels
            ),
        };
    }

    private static Wire.Page Page(IEnumerable<Shown> all, uint limit, ReadModels models)
    {
        var page = new Wire.Page();
        var (max, bytes) = (limit is > 0 and < MaxItems ? (int)limit : MaxItems, 0);
        foreach (var shown in all.OrderBy(s => s.Key, StringComparer.Ordinal))
        {
            var item = ClientReplies.Of(shown.Kind, shown.Key, shown, models);
            bytes += item.CalculateSize() + 4; // protobuf tag and length prefix
            if (page.Items.Count == max || (bytes > MaxPage && page.Items.Count > 0))
            {
                page.Next = page.Items[^1].Key;
                break;
            }

            page.Items.Add(item);
        }

        return page;
    }

    private static IEnumerable<Shown>? All(ShownKind kind, NodeContext node) =>
        kind switch
        {
            ShownKind.Node => [Showing.Node(node)],
            ShownKind.Host => ShownHosts.Of(node.ReadModels),
            ShownKind.Network => Showing.Networks(node.ReadModels),
            ShownKind.Block => Showing.Blocks(node.ReadModels),
            ShownKind.Endpoint => Showing.Endpoints(node.ReadModels),
            ShownKind.Route => ShownRoutes.Of(node),
            _ => null,
        };

    private static Wire.Reply Endpoint(string text, ReadModels models)
    {
        var (endpoint, refusal) = References.Endpoint(text, models);
        return endpoint is null
            ? ClientReplies.Refused(refusal!)
            : new() { Endpoint = ClientReplies.Of(endpoint, models) };
    }

    private static Wire.Reply Network(string text, ReadModels models)
    {
        var (id, refusal) = References.Network(text, models);
        return refusal is null && Showing.Networks(models).FirstOrDefault(n => n.Id == id) is { } shown
            ? new() { Network = Detail(shown, id, models) }
            : ClientReplies.Refused(
                refusal ?? new(RefusalCodes.NetworkUnknown, $"network {text} has just been removed.")
            );
    }

    private static Wire.NetworkDetail Detail(NetworkShown shown, NetworkId id, ReadModels models)
    {
        var here = models.View.Current.Networks.GetValueOrDefault(id);
        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        var spec = here?.Spec ?? entry!.Spec;
        var (_, kind, made) = Showing.Parent(id, spec, models);
        return new()
        {
            Network = ClientReplies.Of(shown),
            CreatedMs = (here?.Created ?? entry!.Created).ToUnixTimeMilliseconds(),
            Flag = Showing.Word(spec.Flag),
            Internal = spec.Internal,
            Mtu = (uint)(spec.Settings.Mtu ?? 0),
            ParentKind = kind,
            ParentMade = made,
            Subnets = { spec.Subnets.Select(ClientReplies.Of) },
            Options = { ClientReplies.Pairs(spec.Options) },
            Labels = { ClientReplies.Pairs(spec.Labels) },
        };
    }
}
