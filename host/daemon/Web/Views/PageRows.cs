using System.Text.Json.Serialization;

namespace IpvlanActors.Daemon.Web.Views;

/// <summary>The page's selection, which it also keeps in its URL.</summary>
/// <param name="Open">The item whose details are open, as <c>KIND/KEY</c>, or empty.</param>
/// <param name="Limit">The most rows of each list.</param>
internal sealed record PageQuery(PageSearch Search, string Tab, string Open, int Limit);

/// <summary>Everything that the page shows from the read models. Page/types.js has the same fields.</summary>
/// <param name="Containers">The number of containers that match the search, including those beyond the limit.</param>
/// <param name="Notes">Sentences that name missing data, or explain the result of the search.</param>
internal sealed record PageView(
    NodeState Node,
    string Headline,
    IReadOnlyList<ContainerGroup> Groups,
    int Containers,
    RowList<HostRow> Hosts,
    RowList<NetworkRow> Networks,
    RowList<RuleRow> Rules,
    IReadOnlyList<string> Notes
)
{
    /// <summary>The past time that is shown, or null for the present.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The changes since that time, regardless of the search.</summary>
    public IReadOnlyList<ChangeCount> Since { get; init; } = [];

    /// <summary>The commands that start a first container, or empty if the cluster has one.</summary>
    public IReadOnlyList<string> FirstSteps { get; init; } = [];

    /// <summary>The names by which the flows know the listed containers, or empty without a search.</summary>
    public IReadOnlyList<string> FlowNames { get; init; } = [];

    /// <summary>The item that the query named.</summary>
    public string Open { get; init; } = "";

    /// <summary>The open item, or null if there is none or it no longer exists.</summary>
    public PageDetail? Detail { get; init; }
}

/// <summary>The first rows of a list, and the number of all.</summary>
internal sealed record RowList<T>(IReadOnlyList<T> Rows, int Total);

/// <summary>A state in one word, with its explanation.</summary>
/// <param name="Level">One of the constants.</param>
internal sealed record RowState(string Text, string Level, string Reason = "")
{
    public const string Good = "good";
    public const string Idle = "idle";
    public const string Warning = "warning";
    public const string Bad = "bad";

    /// <summary>Sorts problems first.</summary>
    [JsonIgnore]
    public int Order =>
        Level switch
        {
            Bad => 0,
            Warning => 1,
            _ => 2,
        };
}

/// <summary>How an item differs between a past time and the present.</summary>
/// <param name="Kind"><c>removed</c>, <c>added</c> or <c>changed</c>.</param>
internal sealed record RowChange(string Kind, string Text = "")
{
    public static RowChange Removed { get; } = new("removed");

    public static RowChange Added { get; } = new("added");
}

/// <param name="Subject"><c>container</c>, <c>network</c> or <c>rule</c>.</param>
internal sealed record ChangeCount(string Subject, string Kind, int Count);

/// <summary>The endpoints that have one name on one host.</summary>
internal sealed record ContainerRow(
    string Name,
    string Host,
    string HostId,
    RowState State,
    IReadOnlyList<EndpointSummary> Endpoints
)
{
    public string Key => $"{HostId}/{Name}";

    public ContainerNames Names => Endpoints[0].Names;

    public RowChange? Change { get; init; }
}

/// <param name="Kind"><c>Compose project</c>, <c>namespace</c>, or empty for the containers that have neither.</param>
internal sealed record ContainerGroup(string Name, string Kind, RowList<ContainerRow> Containers);

/// <param name="Address">The host's address in the cluster, without the port.</param>
internal sealed record HostRow(
    string Key,
    string Name,
    string Address,
    bool IsSelf,
    RowState State,
    int Containers,
    MemberDetail Member
);

/// <param name="Mode">The mode as 'ipvlanctl network ls' prints it.</param>
internal sealed record NetworkRow(NetworkSummary Network, string Mode, RowState State, int Endpoints)
{
    public RowChange? Change { get; init; }
}

internal sealed record RuleRow(RuleDetail Rule, RowChange? Change = null);

/// <summary>One container, host or network, with the items that belong to it.</summary>
internal sealed record PageDetail(
    RowList<ContainerRow> Containers,
    RowList<RouteDetail> Routes,
    RowList<BlockDetail> Blocks
)
{
    public ContainerRow? Container { get; init; }

    /// <summary>The names by which the flows know that container.</summary>
    public IReadOnlyList<string> FlowNames { get; init; } = [];

    /// <summary>The open host, or the open container's host.</summary>
    public HostRow? Host { get; init; }

    public NetworkRow? Network { get; init; }

    /// <summary>How to open the page of that host, or null if it is this one or has no known address.</summary>
    public PageLink? Elsewhere { get; init; }
}

/// <param name="Text">The event's text, as 'ipvlanctl events' prints it.</param>
internal sealed record EventRow(
    DateTimeOffset At,
    string Host,
    string Subject,
    string Action,
    string Text,
    string Caller
);

internal sealed record EventList(RowList<EventRow> Events, IReadOnlyList<string> Gaps);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PageView))]
[JsonSerializable(typeof(EventList))]
internal sealed partial class PageJson : JsonSerializerContext;
