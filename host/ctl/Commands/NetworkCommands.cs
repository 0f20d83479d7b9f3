namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>network</c> commands, which follow Docker's names, argument order and flags.</summary>
internal static class NetworkCommands
{
    private const string Path = "v1/networks";
    private const string RemovedPath = "v1/removed-networks";

    public static Verb Build(GlobalOptions globals) =>
        new Verb("network", "Create, list, show, change and remove networks", "ipvlanctl network ls").With(
            NetworkCreateCommand.Build(globals),
            List(globals),
            Inspect(globals),
            NetworkUpdateCommand.Build(globals),
            NetworkExportCommand.Build(globals),
            Remove(globals),
            Removed(globals),
            Recover(globals)
        );

    private static Verb List(GlobalOptions globals)
    {
        var verb = new Verb(
            "ls",
            "List networks",
            "ipvlanctl network ls",
            "ipvlanctl network ls --at 2h",
            "ipvlanctl network ls --filter mode=l3 --filter label=tier=web",
            "ipvlanctl network ls --format 'table {{.name}}\\t{{.subnets}}'",
            "ipvlanctl network rm $(ipvlanctl network ls -q)"
        )
        {
            Fields = c => c.NetworkSummary,
        };
        var at = new ReplayOption("networks");
        return NetworkFormatter
            .List()
            .Build(
                verb.WithAlias("list").With(at.Option),
                globals,
                s => at.GetPath(s) ?? Path,
                s => at.IsSet(s) ? NetworkFormatter.ListPast(at) : null
            );
    }

    private static Verb Inspect(GlobalOptions globals)
    {
        var names = Flags.Refs("NETWORK", "Name, ID or unique ID prefix");
        return new Verb(
            "inspect",
            "Show network details and the state on every host (JSON by default)",
            "ipvlanctl network inspect db_net",
            "ipvlanctl network inspect --format table db_net isolated1",
            "ipvlanctl network inspect --format '{{.parent.link}}' db_net"
        )
        {
            Fields = c => c.NetworkDetail,
        }
            .With(names)
            .WithAction(globals, s =>
                InspectCommand.Inspect(
                    s,
                    Path,
                    s.Get(names),
                    c => c.NetworkDetail,
                    NetworkFormatter.WriteDetail,
                    "?allHosts=true"
                )
            );
    }

    private static Verb Remove(GlobalOptions globals)
    {
        var names = Flags.Refs("NETWORK", "Name, ID or unique ID prefix");
        return new Verb("rm", "Remove networks that have no endpoints", "ipvlanctl network rm db_net isolated1")
            .WithAlias("remove")
            .With(names)
            .WithAction(globals, s =>
                Session.RunForEach(s.Get(names), n => s.Execute(HttpMethod.Delete, $"{Path}/{Session.Escape(n)}", n))
            );
    }

    private static Verb Removed(GlobalOptions globals) =>
        new ListCommandBuilder<RemovedNetworkSummary>(
            c => c.RemovedNetworkSummary,
            "IDs",
            new("NETWORK ID", "id"),
            new("NAME", "name") { PreferredField = "displayName" },
            new("REMOVED", "removed")
        )
        {
            Formatters =
            {
                ["removed"] = r => Session.Read(r, c => c.RemovedNetworkSummary).Removed.UtcDateTime.ToString("u"),
            },
        }.Build(
            new Verb("removed", "List recently removed networks", "ipvlanctl network removed")
            {
                Fields = c => c.RemovedNetworkSummary,
            },
            globals,
            _ => RemovedPath
        );

    private static Verb Recover(GlobalOptions globals)
    {
        var names = Flags.Refs("REMOVED", "Name, ID or unique ID prefix of a removed network");
        return new Verb(
            "recover",
            "Restore removed networks from the registry's history",
            "ipvlanctl network recover db_net"
        )
            .With(names)
            .WithAction(globals, s =>
                Session.RunForEach(s.Get(names), n =>
                    s.Execute(HttpMethod.Post, $"{RemovedPath}/{Session.Escape(n)}/recover", n)
                )
            );
    }
}
