namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>route</c> commands, which show advertised routes and their state in the kernel.</summary>
internal static class RouteCommands
{
    private const string Path = "v1/routes";

    public static Verb Build(GlobalOptions globals) =>
        new Verb("route", "Show routes between hosts", "ipvlanctl route ls").With(List(globals));

    private static Verb List(GlobalOptions globals)
    {
        var host = Flags.One("--host", "HOST", "Only list routes advertised by HOST");
        var verb = new Verb(
            "ls",
            "List every known route: prefix, network, origin host, next hop, state, kernel state, path",
            "ipvlanctl route ls",
            "ipvlanctl route ls --host h2 --format json",
            "ipvlanctl route ls --filter state=rejected --watch"
        )
        {
            Fields = c => c.RouteDetail,
        };
        var list = new ListCommandBuilder<RouteDetail>(c => c.RouteDetail, "prefixes", RouteDetail.Columns);
        return list.Build(verb.WithAlias("list").With(host), globals, s => BuildQuery(s.Get(host)));
    }

    private static string BuildQuery(string? host) => host is null ? Path : $"{Path}?host={Session.Escape(host)}";
}
