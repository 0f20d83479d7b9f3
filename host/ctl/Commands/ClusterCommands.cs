using System.Text.Json;

namespace IpvlanActors.Ctl.Commands;

internal static class ClusterCommands
{
    private const string Path = "v1/cluster";

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "cluster",
            "Manage the cluster's hosts and its registry of networks and address blocks",
            "ipvlanctl cluster status"
        ).With(
            EnrolmentCommands.Init(globals),
            EnrolmentCommands.Join(globals),
            JoinTokenCommands.Build(globals),
            AuthorityCommands.Build(globals),
            Status(globals),
            List(globals),
            EnrolmentCommands.Leave(globals),
            Forget(globals),
            Form(globals),
            Promote(globals),
            Merge(globals)
        );

    private static Verb Status(GlobalOptions globals) =>
        new Verb("status", "Show the cluster status as seen by this host", "ipvlanctl cluster status")
        {
            Fields = c => c.ClusterStatus,
        }.WithAction(globals, s => s.Show(Path, c => c.ClusterStatus, WriteStatus));

    private static Verb List(GlobalOptions globals) =>
        CreateHostList()
            .Build(
                new Verb(
                    "ls",
                    "List the hosts in the cluster",
                    "ipvlanctl cluster ls --filter reachable=no",
                    "ipvlanctl cluster ls --format '{{.host}} {{.address}}'"
                )
                {
                    Fields = c => c.MemberDetail,
                }.WithAlias("list"),
                globals,
                _ => Path
            );

    private static Verb Forget(GlobalOptions globals)
    {
        var host = Flags.Ref("HOST", "Name, ID or unique ID prefix of a permanently lost host");
        return new Verb(
            "forget",
            "Remove and fence a failed host. Its routes are withdrawn, and its address blocks can be reallocated "
                + "after a cooldown",
            "ipvlanctl cluster forget h3"
        )
            .With(host)
            .WithAction(globals, s =>
                s.Execute(HttpMethod.Post, $"{Path}/forget/{Session.Escape(s.Get(host))}", s.Get(host))
            );
    }

    private static Verb Form(GlobalOptions globals) =>
        new Verb(
            "form",
            "Re-form the cluster without a quorum. Run this on one host only, and only if the missing hosts are "
                + "permanently lost",
            "ipvlanctl cluster form"
        ).WithAction(globals, s => s.Execute(HttpMethod.Post, $"{Path}/form", "formed"));

    private static Verb Promote(GlobalOptions globals) =>
        new Verb(
            "promote",
            "Move the cluster registry to this host, for maintenance or after the registry host fails",
            "ipvlanctl cluster promote"
        ).WithAction(globals, s =>
            s.SendAndHandle(HttpMethod.Post, $"{Path}/promote", null, body =>
                s.Render(body, s.Json, c => c.PromoteReply, WritePromoteResult)
            )
        );

    private static void WritePromoteResult(PromoteReply reply, OutputTarget page)
    {
        page.Out.WriteLine($"The registry runs on {Table.Sanitize(reply.Host)}.");
        foreach (var host in reply.WaitingFor.Select(h => Table.Sanitize(h)))
        {
            page.Out.WriteLine(
                $"Allocation is paused until {host} reports its state. Start that host, or run "
                    + $"'ipvlanctl cluster forget {host}' if it is permanently lost."
            );
        }
    }

    private static Verb Merge(GlobalOptions globals)
    {
        var address = new Argument<string?>("ADDRESS")
        {
            Description = "A host in the cluster to join, as IP[:PORT] (default: the other cluster this host detected)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dryRun = Flags.Switch("--dry-run", "Show the result or any conflicts without making changes");
        var token = new TokenOptions("A join token of the other cluster, if both were created with 'cluster init'");
        var verb = new Verb(
            "merge",
            "Merge this cluster into another, keeping all hosts, networks and running containers",
            "ipvlanctl cluster merge 192.0.2.1 --dry-run",
            "ipvlanctl cluster merge 192.0.2.1 --token TOKEN",
            "ipvlanctl cluster merge"
        );
        return token
            .Validate(verb)
            .With(address, dryRun, token.Token, token.File)
            .WithAction(globals, s => token.Read(s, secret => Send(s, secret)));

        Task<int> Send(Session s, string? secret) =>
            s.SendAndHandle(
                HttpMethod.Post,
                $"{Path}/merge",
                JsonSerializer.SerializeToUtf8Bytes(
                    new(s.Parsed.GetValue(address), s.Get(dryRun), secret),
                    ContractJson.Default.MergeRequest
                ),
                body => s.Render(body, s.Json, c => c.MergeReply, WriteMergeResult)
            );
    }

    private static void WriteMergeResult(MergeReply reply, OutputTarget page)
    {
        if (reply.Hosts.Count == 0)
        {
            page.Out.WriteLine("Already merged.");
            return;
        }

        page.Out.WriteLine($"Joining hosts:     {FormatNames(reply.Hosts)}");
        page.Out.WriteLine($"Imported networks: {FormatNetworks(reply.Imported)}");
        page.Out.WriteLine($"Unified networks:  {FormatNetworks(reply.Unified)}");
        if (reply.InvalidProfiles is { Count: > 0 } profiles)
            page.Out.WriteLine($"Profiles to issue again, because the CA changes: {FormatNames(profiles)}");
        if (reply.DroppedRules is { Count: > 0 } dropped)
            page.Out.WriteLine($"Dropped rules, which name no network of this cluster: {FormatNames(dropped)}");
        if (reply.ExtendedRules is { Count: > 0 } extended)
            page.Out.WriteLine($"Rules of the other cluster that also match these containers: {FormatNames(extended)}");
        page.Out.WriteLine(reply.DryRun ? "No conflicts. Nothing was changed (dry run)." : "Merged.");

        string FormatNetworks(IReadOnlyList<string> names) =>
            FormatNames([.. names.Select(n => reply.DockerNames?.GetValueOrDefault(n) is { } d ? $"{n} ({d})" : n)]);

        static string FormatNames(IReadOnlyList<string> names) =>
            names.Count == 0 ? "none" : string.Join(", ", names.Select(n => Table.Sanitize(n)));
    }

    private static void WriteStatus(ClusterStatus cluster, OutputTarget page)
    {
        if (!string.IsNullOrEmpty(cluster.Problem))
            page.Out.WriteLine($"{Table.Sanitize(cluster.Problem)}\n");
        var fields = new Fields().Add("Self", cluster.Self).Add("Registry", cluster.Registry);
        if (cluster.FailureTolerance is { } tolerance)
        {
            var voters = cluster.Voters.Select(v =>
                cluster.MissingVoters.Contains(v) ? $"{v} (unreachable)"
                : cluster.FailedVoters?.Contains(v) == true ? $"{v} (disk failed)"
                : v
            );
            fields.Add("Voters", string.Join(", ", voters)).Add("Tolerates", FormatTolerance(tolerance));
        }

        fields.Write(page);
        page.Out.WriteLine();
        CreateHostList().Render(cluster.Members, page);
    }

    private static string FormatTolerance(int failures) =>
        failures switch
        {
            < 0 => "no failure: most voters are unavailable",
            0 => "no failure of a voter",
            1 => "1 failure of a voter",
            _ => $"{failures} failures of voters",
        };

    private static ListCommandBuilder<MemberDetail> CreateHostList() =>
        new(c => c.MemberDetail, "names", MemberDetail.Columns)
        {
            Formatters = { ["status"] = FormatStatus, ["registry"] = FormatRegistry },
            RowsProperty = "members",
        };

    private static string FormatStatus(JsonElement row)
    {
        var isReachable = JsonFields.GetValue(row, "reachable").ValueKind != JsonValueKind.False;
        var status = MemberDetail.GetDisplayStatus(GetText(row, "status"), isReachable);
        var copyOf = GetText(row, "copyOf");
        return copyOf.Length == 0 ? status : $"{status}, a copy of {copyOf}";
    }

    private static string FormatRegistry(JsonElement row) =>
        GetText(row, "role") is ("voter" or "standby") and var role ? role
        : JsonFields.GetValue(row, "registry").ValueKind == JsonValueKind.True ? "yes"
        : "no";

    private static string GetText(JsonElement row, string field) => JsonFields.Format(JsonFields.GetValue(row, field));
}
