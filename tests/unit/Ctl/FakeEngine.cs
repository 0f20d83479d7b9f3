using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>A dockerd with one built-in ipvlan network, <c>lan</c>, whose connection can break at any change.</summary>
internal sealed class FakeEngine : IAsyncDisposable
{
    public const string OriginalId = "0123456789abcdef";
    public const string Trial = "lan-ipvland-check";

    private readonly Lock _lock = new();
    private readonly FakeNode _server;

    private FakeEngine(FakeNode server) => _server = server;

    public string Socket => _server.Socket;

    public List<JsonObject> Networks { get; } = [];

    public List<JsonObject> Containers { get; } = [];

    public JsonObject Lan => Networks.Single(n => Text(n, "Name") == "lan");

    /// <summary>The number of changes applied so far, without those to trial networks.</summary>
    public int Changes { get; private set; }

    /// <summary>The number of changes after which every response is lost.</summary>
    public int BreakAfter { get; set; } = int.MaxValue;

    /// <summary>The container that cannot connect.</summary>
    public string? Rejected { get; set; }

    /// <summary>The driver for which <see cref="Rejected"/> applies.</summary>
    public string RejectingDriver { get; set; } = "ipvland";

    /// <summary>Matches the requests to create a network that fail.</summary>
    public Predicate<JsonObject> IsInvalid { get; set; } = _ => false;

    public static async Task<FakeEngine> Start()
    {
        var engine = new FakeEngine(await FakeNode.Start());
        engine._server.Fallback = engine.Handle;
        engine.Networks.Add(
            Parse(
                $$"""
                {"Name":"lan","Id":"{{OriginalId}}","Driver":"ipvlan","Labels":{"team":"a"},
                 "Options":{"parent":"eth0.20"},
                 "IPAM":{"Driver":"default","Config":[{"Subnet":"10.1.0.0/24","Gateway":"10.1.0.254"}]} }
                """
            )
        );
        engine.Add("web", "running", """{"IPAddress":"10.1.0.2","Aliases":["www"],"GwPriority":5}""");
        engine.Add("db", "running", """{"IPAddress":"10.1.0.9","IPAMConfig":{"IPv4Address":"10.1.0.9"}}""");
        engine.Add("job", "exited", """{"IPAddress":"","IPAMConfig":{"IPv4Address":"10.1.0.7"},"Aliases":["cron"]}""");
        return engine;
    }

    public void Add(string name, string status, string endpoint) =>
        Containers.Add(
            Parse(
                $$"""
                {"Id":"{{name}}","Name":"/{{name}}","HostConfig":{"NetworkMode":"lan"},
                 "State":{"Status":"{{status}}","Running":{{(status == "exited" ? "false" : "true")}} },
                 "NetworkSettings":{"Networks":{"lan":{{endpoint}} } } }
                """
            )
        );

    public JsonObject GetConnections(string container) =>
        Containers.Single(c => Text(c, "Id") == container)["NetworkSettings"]![nameof(Networks)]!.AsObject();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();

    private static string Text(JsonNode node, string key) => node[key]!.GetValue<string>();

    private static string ToArray(IEnumerable<JsonObject> items) => $"[{string.Join(',', items)}]";

    /// <summary>Returns a container as dockerd lists it, where its state is only the status.</summary>
    private static JsonObject Summarize(JsonObject container)
    {
        var summary = container.DeepClone().AsObject();
        summary["State"] = Text(container["State"]!, "Status");
        return summary;
    }

    private Task Handle(HttpContext context, string body)
    {
        string[] request = [context.Request.Method, .. context.Request.Path.Value!.Split('/').Skip(1)];
        string? response;
        lock (_lock)
        {
            (context.Response.StatusCode, response) = Changes >= BreakAfter ? default : Respond(request, body);
            if (Changes >= BreakAfter)
            {
                context.Abort();
                return Task.CompletedTask;
            }
        }

        return context.Response.WriteAsync(response!);
    }

    private (int Status, string? Body) Respond(string[] request, string body) =>
        request switch
        {
            ["GET", "info"] => (200, """{"ServerVersion":"26.1.5","Plugins":{"Network":["ipvlan","ipvland"]}}"""),
            ["GET", "networks"] => (200, ToArray(Networks)),
            ["GET", "networks", var id] => (200, Inspect(Networks.Single(n => Text(n, "Id") == id))),
            ["GET", "containers", "json"] => (200, ToArray(Containers.Select(Summarize))),
            ["GET", "containers", var id, "json"] => Containers.Find(c => Text(c, "Id") == id) is { } found
                ? (200, found.ToString())
                : (404, "{}"),
            ["POST", "networks", "create"] => Create(Parse(body)),
            ["POST", "networks", "lan", "connect"] => Connect(Parse(body)),
            ["POST", "networks", "lan", "disconnect"] => Apply(
                GetConnections(Text(Parse(body), "Container")).Remove("lan")
            ),
            ["DELETE", "networks", var id]
                when Networks.RemoveAll(n => Text(n, "Id") == id && Text(n, "Name") == Trial) == 1 => (200, "{}"),
            ["DELETE", "networks", var id] => Apply(
                (id != Text(Networks[0], "Id") || Text(Networks[0], "Name") != "lan" || Active().Count == 0)
                    && Networks.RemoveAll(n => Text(n, "Id") == id) == 1
            ),
            _ => (404, "{}"),
        };

    private List<string> Active() =>
        [
            .. Containers
                .Where(c => c["State"]!["Running"]!.GetValue<bool>())
                .Select(c => Text(c, "Id"))
                .Where(id => GetConnections(id).ContainsKey("lan")),
        ];

    private string Inspect(JsonObject network)
    {
        var copy = network.DeepClone();
        var active = Text(network, "Name") == "lan" ? Active() : [];
        copy[nameof(Containers)] = Parse(
            $"{{{string.Join(',', active.Select(id => $$"""  "{{id}}":{"Name":"{{id}}"}"""))}}}"
        );
        return copy.ToString();
    }

    private (int, string) Create(JsonObject network)
    {
        if (IsInvalid(network) || Networks.Exists(n => Text(n, "Name") == Text(network, "Name")))
            return Apply(false);
        network["Id"] = Guid.NewGuid().ToString("N");
        Networks.Insert(Text(network, "Name") == "lan" ? 0 : Networks.Count, network);
        return Text(network, "Name") == Trial ? (200, "{}") : Apply(true);
    }

    private (int, string) Connect(JsonObject request)
    {
        var (id, endpoint) = (Text(request, "Container"), request["EndpointConfig"]!.DeepClone());
        if (GetConnections(id).ContainsKey("lan") || (id == Rejected && Text(Lan, "Driver") == RejectingDriver))
            return Apply(false);
        GetConnections(id)["lan"] = endpoint;
        if (Active().Contains(id))
            endpoint["IPAddress"] = Text(endpoint["IPAMConfig"]!, "IPv4Address");
        return Apply(true);
    }

    private (int, string) Apply(bool succeeded)
    {
        Changes += succeeded ? 1 : 0;
        return succeeded ? (200, "{}") : (500, """{"message":"rejected by the test"}""");
    }
}
