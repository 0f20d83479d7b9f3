using System.Diagnostics;
using System.Text.Json;
using IpvlanActors.Ctl.Node;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The commands that create, join and leave a cluster.</summary>
internal static class EnrolmentCommands
{
    public const string StatusPath = "v1/cluster/enrolment";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static Verb Init(GlobalOptions globals)
    {
        var advertise = CreateAdvertiseOption();
        return new Verb(
            "init",
            "Create a cluster on this host and print the command that adds other hosts",
            "ipvlanctl cluster init",
            "ipvlanctl cluster init --advertise eth1"
        )
        {
            Fields = c => c.TokenCreatedReply,
        }
            .With(advertise)
            .WithAction(globals, s => s.CatchInvalidResponse(() => Init(s, new(s.Get(advertise)))));
    }

    public static Verb Join(GlobalOptions globals)
    {
        var address = new Argument<string>("ADDRESS") { Description = "Any host of the cluster, as HOST[:PORT]" };
        var token = new TokenOptions("The join token from 'cluster init' or 'cluster token create'");
        var advertise = CreateAdvertiseOption();
        var verb = new Verb(
            "join",
            "Join a cluster, keeping this host's networks and running containers",
            "ipvlanctl cluster join 192.0.2.1 --token TOKEN"
        )
        {
            Fields = c => c.EnrolmentStatus,
        };
        return token
            .Validate(verb)
            .With(address, token.Token, token.File, advertise)
            .WithAction(globals, s => token.Read(s, secret => SendJoin(s, secret)));

        Task<int> SendJoin(Session s, string? secret) =>
            s.CatchInvalidResponse(() => Join(s, new JoinClusterRequest(s.Get(address), secret, s.Get(advertise))));
    }

    public static Verb Leave(GlobalOptions globals)
    {
        var force = Flags.Switch("--force", "Leave even if the registry is unreachable");
        return new Verb("leave", "Withdraw this host's routes and leave the cluster", "ipvlanctl cluster leave")
            .With(force)
            .WithAction(globals, s => s.CatchInvalidResponse(() => Leave(s, s.Get(force))));
    }

    private static async Task<int> Init(Session session, InitClusterRequest request)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.InitClusterRequest);
        var response = await Enrol(session, "v1/cluster/init", json, mayRetry: true);
        return response is NodeCallSuccess(var body)
            ? session.Render(body, session.Json, c => c.TokenCreatedReply, JoinTokenCommands.WriteJoinCommand)
            : session.ReportError(response);
    }

    private static async Task<int> Join(Session session, JoinClusterRequest request)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.JoinClusterRequest);
        var response = await Enrol(session, "v1/cluster/join", json, mayRetry: request.Token is not null);
        return response is NodeCallSuccess(var body)
            ? session.Render(body, session.Json, c => c.EnrolmentStatus, WriteJoined)
            : session.ReportError(response);
    }

    /// <summary>
    /// Sends a request, and repeats it after the node has restarted with a new ID or name. A renamed clone needs both.
    /// </summary>
    private static async Task<NodeCallResult> Enrol(Session session, string path, byte[] json, bool mayRetry)
    {
        const int MaxRestarts = 2;
        for (var restarts = 0; ; restarts++)
        {
            var before = await GetStatus(session);
            var response = await session.SendWithProgress(HttpMethod.Post, path, json, () => GetProgress(session));
            if (
                response is not NodeCallError { Reasons: [{ Code: RefusalCodes.IdentityChanged }] }
                || !mayRetry
                || restarts == MaxRestarts
                || !await WaitForStatus(session, now => (now.HostId, now.Host) != (before?.HostId, before?.Host))
            )
            {
                return response;
            }
        }
    }

    private static async Task<int> Leave(Session session, bool force)
    {
        var response = await Progress.Watch(
            () => LeaveAndWait(session, force),
            () => GetLeaveProgress(session),
            session.Environment
        );
        return response is NodeCallSuccess(var body)
            ? session.Print(session.Json ? JsonText.Format(body) : "left\n")
            : session.ReportError(response);
    }

    /// <summary>Leaves, and waits for an enrolled host to reopen its API with a new identity.</summary>
    private static async Task<NodeCallResult> LeaveAndWait(Session session, bool force)
    {
        var response = await session.Send(HttpMethod.Post, force ? "v1/cluster/leave?force=true" : "v1/cluster/leave");
        if (response is not NodeCallSuccess({ Length: > 0 } body))
            return response;
        var previous = Session.Read(body, c => c.LeaveReply).PreviousHostId;
        return await WaitForStatus(session, now => now.HostId != previous)
            ? response
            : new NodeCallUnreachable("this host has left the cluster, but ipvland is not ready. Check its log");
    }

    private static async Task<bool> WaitForStatus(Session session, Func<NodeStatus, bool> condition)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < session.Environment.RequestTimeout; )
        {
            if (await GetStatus(session) is { } status && condition(status))
                return true;
            await Task.Delay(PollInterval);
        }

        return false;
    }

    private static async Task<NodeStatus?> GetStatus(Session session) =>
        await session.Send(HttpMethod.Get, "v1/status") is NodeCallSuccess(var status)
            ? Session.Read(status, c => c.NodeStatus)
            : null;

    /// <summary>Describes the blocks and routes that this host has yet to release.</summary>
    private static async Task<string> GetLeaveProgress(Session session)
    {
        if (await session.Send(HttpMethod.Get, "v1/cluster") is not NodeCallSuccess(var body))
            return "leaving";
        var cluster = Session.Read(body, c => c.ClusterStatus);
        var self = cluster.Members.FirstOrDefault(m => m.Host == cluster.Self);
        return self is null ? "leaving" : $"leaving: {self.Blocks} blocks and {self.Routes} routes to release";
    }

    private static async Task<string> GetProgress(Session session) =>
        await session.Send(HttpMethod.Get, StatusPath) is NodeCallSuccess(var body)
        && Session.Read(body, c => c.EnrolmentStatus).Progress is { Length: > 0 } step
            ? step
            : "waiting for ipvland";

    private static void WriteJoined(EnrolmentStatus status, OutputTarget page)
    {
        page.Out.WriteLine(Table.Sanitize($"This host is in the cluster as {status.Host} at {status.Address}."));
        if (status.CaKeyHolders.Count > 0)
            page.Out.WriteLine("It holds a copy of the cluster's CA key.");
        WriteRules("Dropped rules, which name no network of this host", status.DroppedRules);
        WriteRules("Rules of the cluster that now match this host's containers", status.ExtendedRules);

        void WriteRules(string title, IReadOnlyList<string>? rules)
        {
            if (rules is { Count: > 0 })
                page.Out.WriteLine(Table.Sanitize($"{title}: {string.Join(", ", rules)}"));
        }
    }

    private static Option<string?> CreateAdvertiseOption() =>
        Flags.One("--advertise", "ADDRESS|INTERFACE", "Where other hosts reach this one (default: detected)");
}
