using System.CommandLine;
using System.Text.Json;
using IpvlanActors.Ctl.Line;
using IpvlanActors.Ctl.Node;
using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

internal static class ClusterCommands
{
    private const string Path = "v1/cluster";

    public static Verb Build(Globals globals) =>
        new Verb(
            "cluster",
            "Show the hosts, leave them, forget one of them, move the registry, merge, or begin the cluster again",
            "ipvlanctl cluster status"
        ).With(
            Status(globals),
            List(globals),
            Leave(globals),
            Forget(globals),
            Form(globals),
            Promote(globals),
            Merge(globals)
        );

    private static Verb Status(Globals globals) =>
        new Verb("status", "Show this node's view of the hosts", "ipvlanctl cluster status")
        {
            Fields = c => c.ClusterStatus,
        }.Does(globals, s => s.Show(Path, c => c.ClusterStatus, Text));

    private static Verb List(Globals globals) =>
        Hosts()
            .Build(
                new Verb(
                    "ls",
                    "List the hosts alone",
                    "ipvlanctl cluster ls --filter reachable=no",
                    "ipvlanctl cluster ls --format '{{.host}} {{.address}}'"
                )
                {
                    Fields = c => c.MemberDetail,
                }.Also("list"),
                globals,
                _ => Path
            );

    private static Verb Leave(Globals globals) =>
        new Verb(
            "leave",
            "Leave the cluster: withdraw this host's routes first, then go",
            "ipvlanctl cluster leave"
        ).Does(globals, s => s.Do(HttpMethod.Post, $"{Path}/leave", "left", () => Left(s)));

    /// <summary>Describes the blocks and routes that this host has yet to release.</summary>
    private static async Task<string> Left(Session session)
    {
        if (await session.Send(HttpMethod.Get, Path) is not Answered(var body))
            return "leaving";
        var cluster = Session.Read(body, c => c.ClusterStatus);
        var self = cluster.Members.FirstOrDefault(m => m.Host == cluster.Self);
        return self is null ? "leaving" : $"leaving: {self.Blocks} blocks and {self.Routes} routes to give back";
    }

    private static Verb Forget(Globals globals)
    {
        var host = Flags.Ref(
            "HOST",
            "A host that will not come back as it was: its name, id, or a unique beginning of the id"
        );
        return new Verb(
            "forget",
            "Fence a dead host: its routes are withdrawn, and its blocks may be claimed after a cool-down",
            "ipvlanctl cluster forget h3"
        )
            .With(host)
            .Does(globals, s => s.Do(HttpMethod.Post, $"{Path}/forget/{Session.Escape(s.Get(host))}", s.Get(host)));
    }

    private static Verb Form(Globals globals) =>
        new Verb(
            "form",
            "Begin the cluster again on this host, though most of its hosts are missing: only if they will not "
                + "come back, and on one host only",
            "ipvlanctl cluster form"
        ).Does(globals, s => s.Do(HttpMethod.Post, $"{Path}/form", "formed"));

    private static Verb Promote(Globals globals) =>
        new Verb(
            "promote",
            "Move the registry to this host, as a planned change or after its host was lost",
            "ipvlanctl cluster promote"
        ).Does(globals, s =>
            s.Ask(HttpMethod.Post, $"{Path}/promote", null, body => s.Draw(body, s.Json, c => c.PromoteReply, Promoted))
        );

    private static void Promoted(PromoteReply reply, Page page)
    {
        page.Out.WriteLine($"The registry runs on {Table.Printable(reply.Host)}.");
        foreach (var host in reply.WaitingFor.Select(h => Table.Printable(h)))
        {
            page.Out.WriteLine(
                $"It allocates nothing until {host} reports. Start that host, or run 'ipvlanctl cluster forget {host}' "
                    + "if it is gone for good."
            );
        }
    }

    private static Verb Merge(Globals globals)
    {
        var address = new Argument<string?>("ADDRESS")
        {
            Description = "A host of the cluster to join, as IP[:PORT]. Default: the other cluster that this host sees",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dryRun = Flags.Switch("--dry-run", "Show the result or the conflicts, and change nothing");
        return new Verb(
            "merge",
            "Join another cluster with all hosts, networks and running containers of this one",
            "ipvlanctl cluster merge 192.0.2.1 --dry-run",
            "ipvlanctl cluster merge"
        )
            .With(address, dryRun)
            .Does(globals, s =>
                s.Ask(
                    HttpMethod.Post,
                    $"{Path}/merge",
                    JsonSerializer.SerializeToUtf8Bytes(
                        new(s.Parsed.GetValue(address), s.Get(dryRun)),
                        ContractJson.Default.MergeRequest
                    ),
                    body => s.Draw(body, s.Json, c => c.MergeReply, Merged)
                )
            );
    }

    private static void Merged(MergeReply reply, Page page)
    {
        if (reply.Hosts.Count == 0)
        {
            page.Out.WriteLine("Already merged.");
            return;
        }

        page.Out.WriteLine($"Joining hosts:     {Names(reply.Hosts)}");
        page.Out.WriteLine($"Imported networks: {Names(reply.Imported)}");
        page.Out.WriteLine($"Unified networks:  {Names(reply.Unified)}");
        page.Out.WriteLine(reply.DryRun ? "No conflicts. Nothing was changed (dry run)." : "Merged.");

        static string Names(IReadOnlyList<string> names) =>
            names.Count == 0 ? "none" : string.Join(", ", names.Select(n => Table.Printable(n)));
    }

    private static void Text(ClusterStatus cluster, Page page)
    {
        if (!string.IsNullOrEmpty(cluster.Problem))
            page.Out.WriteLine($"{Table.Printable(cluster.Problem)}\n");
        new Fields().Add("Self", cluster.Self).Add("Registry", cluster.Registry).Write(page);
        page.Out.WriteLine();
        Hosts().Draw(cluster.Members, page);
    }

    private static Listing<MemberDetail> Hosts() =>
        new(
            c => c.MemberDetail,
            "names",
            new("HOST", "host"),
            new("ADDRESS", "address"),
            new("STATUS", "status") { Text = Standing },
            new("REACHABLE", "reachable"),
            new("REGISTRY", "registry"),
            new("BLOCKS", "blocks"),
            new("ROUTES", "routes"),
            new("STATE", "state", "live", "suspect", "stale", "withdrawn"),
            new("WHY", "why")
        )
        {
            Within = "members",
        };

    private static string Standing(JsonElement host)
    {
        var (status, other) = (JsonFields.Value(host, "status"), JsonFields.Text(JsonFields.Value(host, "copyOf")));
        return other.Length == 0 ? JsonFields.Text(status) : $"{JsonFields.Text(status)}, a copy of {other}";
    }
}
