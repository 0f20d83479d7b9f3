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
            .WithAction(globals, s =>
                s.SendAndHandle(
                    HttpMethod.Post,
                    "v1/cluster/init",
                    JsonSerializer.SerializeToUtf8Bytes(new(s.Get(advertise)), ContractJson.Default.InitClusterRequest),
                    body => s.Render(body, s.Json, c => c.TokenCreatedReply, JoinTokenCommands.WriteJoinCommand),
                    () => GetProgress(s)
                )
            );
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

    /// <summary>A cloned or retired host takes a new identity at the first attempt, and joins at the second.</summary>
    private static async Task<int> Join(Session session, JoinClusterRequest request)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.JoinClusterRequest);
        var host = await GetHostId(session);
        var response = await Send();
        if (
            response is NodeCallError { Reasons: [{ Code: RefusalCodes.IdentityChanged }] }
            && request.Token is not null
            && await WaitForNewIdentity(session, host)
        )
        {
            response = await Send();
        }

        return response is NodeCallSuccess(var body)
            ? session.Render(body, session.Json, c => c.EnrolmentStatus, WriteJoined)
            : session.ReportError(response);

        Task<NodeCallResult> Send() =>
            session.SendWithProgress(HttpMethod.Post, "v1/cluster/join", json, () => GetProgress(session));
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
        return await WaitForNewIdentity(session, Session.Read(body, c => c.LeaveReply).PreviousHostId)
            ? response
            : new NodeCallUnreachable("this host has left the cluster, but ipvland is not ready. Check its log");
    }

    private static async Task<bool> WaitForNewIdentity(Session session, string? previous)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < session.Environment.RequestTimeout; )
        {
            if (await GetHostId(session) is { } current && current != previous)
                return true;
            await Task.Delay(PollInterval);
        }

        return false;
    }

    private static async Task<string?> GetHostId(Session session) =>
        await session.Send(HttpMethod.Get, "v1/status") is NodeCallSuccess(var status)
            ? Session.Read(status, c => c.NodeStatus).HostId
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
