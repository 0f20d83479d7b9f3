using System.Globalization;
using Spectre.Console;
using Spectre.Console.Rendering;
using Table = Spectre.Console.Table;

namespace IpvlanActors.Ctl.Commands;

/// <summary>Renders the screen of the <c>top</c> command.</summary>
internal static class TopRenderer
{
    private const int HeaderLines = 3;
    private const int Tables = 4;

    /// <summary>The heading, the count of omitted rows, and an empty line.</summary>
    private const int TableOverheadLines = 3;

    /// <summary>Renders the overview, optionally in colour.</summary>
    /// <param name="height">The available lines. Rows that do not fit are replaced by a count.</param>
    public static string Render(TopViewModel model, int width, int height, bool colours)
    {
        using var text = new StringWriter();
        var console = AnsiConsole.Create(
            new()
            {
                Out = new AnsiConsoleOutput(text),
                Ansi = colours ? AnsiSupport.Yes : AnsiSupport.No,
                ColorSystem = colours ? ColorSystemSupport.Standard : ColorSystemSupport.NoColors,
                Interactive = InteractionSupport.No,
            }
        );
        console.Profile.Width = width;
        console.Write(new Rows(BuildSections(model, height)));
        return text.ToString();
    }

    private static IEnumerable<IRenderable> BuildSections(TopViewModel model, int height)
    {
        var problems = model.Node?.Problems ?? [];
        var events = model.RecentEvents.TakeLast(height / 12).ToList();
        var notices = Math.Min(problems.Count, 3) + Math.Min(model.TrafficGaps.Count, 1) + events.Count;
        var remainingLines = height - HeaderLines - notices - (Tables * TableOverheadLines);
        var (hosts, networks, routes) = (model.Hosts.ToList(), model.Networks.ToList(), model.Routes.ToList());

        // The containers get half of the lines, and those that the other tables do not need.
        var rowsPerTable = Math.Max(1, remainingLines / 6);
        int[] counts = [hosts.Count, networks.Count, routes.Count];
        var containerRows = remainingLines - counts.Sum(count => count > rowsPerTable ? rowsPerTable : count - 1);

        yield return new Markup(FormatHeader(model));
        yield return new Markup(FormatRates(model));
        foreach (var problem in problems.Take(3))
            yield return new Markup($"[red]{Escape(problem)}[/]") { Overflow = Overflow.Ellipsis };
        yield return Text.Empty;
        yield return BuildTrafficTable(model.Traffic, Math.Max(1, containerRows));
        if (model.TrafficGaps is [var gap, ..])
            yield return new Markup($"[yellow]{Escape(gap)}[/]") { Overflow = Overflow.Ellipsis };
        yield return Text.NewLine;
        yield return BuildHostTable(hosts, rowsPerTable);
        yield return Text.NewLine;
        yield return BuildNetworkTable(networks, model.Blocks.CountBy(b => b.NetworkId).ToDictionary(), rowsPerTable);
        yield return Text.NewLine;
        yield return BuildRouteTable(routes, rowsPerTable);
        yield return Text.NewLine;
        foreach (var e in events)
        {
            yield return new Markup(
                FormattableString.Invariant($"[grey]{e.At.UtcDateTime:HH:mm:ss}[/] {Escape(e.Name)} {Escape(e.Text)}")
            )
            {
                Overflow = Overflow.Ellipsis,
            };
        }
    }

    private static string FormatHeader(TopViewModel model)
    {
        if (model.Node is not { } node)
            return "waiting for ipvland";
        var state = model.IsStale ? "[yellow]unreachable, showing last known state[/]" : Colourize(node.State);
        return FormattableString.Invariant(
            $"[bold]{Escape(node.Host)}[/]  {state}  incarnation {node.Incarnation}  {Count(node.Problems, "problem")}"
        );
    }

    private static string Count<T>(IEnumerable<T> items, string noun) =>
        items.Count() is var count and not 1 ? $"{count} {noun}s" : $"1 {noun}";

    private static string FormatRates(TopViewModel model) =>
        $"{Count(model.Hosts, "host")}  {Count(model.Networks, "network")}  {Count(model.Blocks, "block")}  "
        + $"{Count(model.Endpoints, "local endpoint")}  {Count(model.Routes, "route")}   "
        + string.Create(
            CultureInfo.InvariantCulture,
            $"{model.GetRate():0.0} events/s  {model.GetRate("EndpointJoined"):0.0} joins/s  "
                + $"{model.GetRate("EndpointLeft"):0.0} leaves/s"
        );

    private static Table BuildTrafficTable(List<(EndpointTraffic Totals, double? Rate)> traffic, int maxRows) =>
        BuildTable(
            maxRows,
            traffic,
            t =>
                [
                    Escape(t.Totals.Name),
                    Escape(t.Totals.Host),
                    Escape(t.Totals.Network),
                    t.Rate is { } rate ? $"{ByteSize.Format(rate)}/s" : "-",
                    ByteSize.Format(t.Totals.ReceivedBytes),
                    ByteSize.Format(t.Totals.SentBytes),
                    $"{t.Totals.ReceivedPackets + t.Totals.SentPackets}",
                    $"{t.Totals.Drops}",
                ],
            "CONTAINER",
            "HOST",
            "NETWORK",
            "RATE",
            "RECEIVED",
            "SENT",
            "PACKETS",
            "DROPS"
        );

    private static Table BuildHostTable(List<MemberDetail> hosts, int maxRows) =>
        BuildTable(
            maxRows,
            hosts,
            h =>
                [
                    Escape(h.Host),
                    Escape(h.Address),
                    h.Reachable ? Colourize(h.Status) : "[red]unreachable[/]",
                    $"{h.Blocks}",
                    $"{h.Routes}",
                ],
            "HOST",
            "ADDRESS",
            "STATUS",
            "BLOCKS",
            "ROUTES"
        );

    private static Table BuildNetworkTable(
        List<NetworkSummary> networks,
        Dictionary<string, int> blocks,
        int maxRows
    ) =>
        BuildTable(
            maxRows,
            [.. networks.OrderBy(n => n.State == "ready")],
            n =>
                [
                    Escape(Output.Table.Prefer(n.DisplayName, n.Name)),
                    Escape(NetworkFormatter.GetMode(n)),
                    Escape(n.Parent),
                    Escape(string.Join(' ', n.Subnets)),
                    $"{blocks.GetValueOrDefault(n.Id)}",
                    $"{n.Endpoints}",
                    Colourize(n.State),
                ],
            "NETWORK",
            "MODE",
            "PARENT",
            "SUBNETS",
            "BLOCKS",
            "HERE",
            "STATE"
        );

    /// <summary>Counts routes per host and network, since there may be thousands. Problems are listed first.</summary>
    private static Table BuildRouteTable(List<RouteDetail> routes, int maxRows) =>
        BuildTable(
            maxRows,
            [
                .. routes
                    .GroupBy(r => (r.Host, r.Network, r.State, r.Kernel))
                    .OrderBy(g => g.Key.State is "own" or "accepted")
                    .ThenBy(g => g.Key.Host, StringComparer.Ordinal),
            ],
            g =>
                [
                    Escape(g.Key.Host),
                    Escape(Output.Table.Prefer(g.First().NetworkDisplayName, g.Key.Network)),
                    $"{g.Count()}",
                    Colourize(g.Key.State),
                    Colourize(g.Key.Kernel),
                    Escape(g.First().Reason),
                ],
            "ROUTES OF",
            "NETWORK",
            "PREFIXES",
            "STATE",
            "KERNEL",
            "REASON"
        );

    private static Table BuildTable<T>(int maxRows, List<T> rows, Func<T, string[]> cells, params string[] headers)
    {
        var table = new Table { Border = TableBorder.None, Expand = true };
        foreach (var header in headers)
            table.AddColumn(new TableColumn($"[bold]{header}[/]") { NoWrap = true });
        foreach (var row in rows.Take(maxRows))
            table.AddRow(cells(row));
        if (rows.Count > maxRows)
            table.AddRow($"[grey]and {rows.Count - maxRows} more[/]");
        return table;
    }

    private static string Colourize(string state) =>
        Output.StateColours.GetSeverity(state) switch
        {
            Output.StateSeverity.Good => $"[green]{state}[/]",
            Output.StateSeverity.Bad => $"[red]{state}[/]",
            Output.StateSeverity.Warning => $"[yellow]{Escape(state)}[/]",
            _ => Escape(state),
        };

    /// <summary>Escapes text, because names and reasons may come from other hosts.</summary>
    private static string Escape(string text) => Markup.Escape(Output.Table.Sanitize(text));
}
