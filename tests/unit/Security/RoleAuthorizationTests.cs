using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Flows;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Routing;
using Xunit;
using Ask = IpvlanActors.Client.Wire.Request.AskOneofCase;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>
/// Tries every command, HTTP route and actor client request with every role. A command or route that has no row in
/// <see cref="Table"/> must be denied to everyone but administrators.
/// </summary>
[Trait("run", "ci")]
public sealed class RoleAuthorizationTests : IAsyncLifetime
{
    private const CallerRole Reader = CallerRole.Reader;
    private const CallerRole Connect = CallerRole.Connect;
    private const CallerRole Attach = CallerRole.Attach;
    private const CallerRole Client = CallerRole.Client;
    private const CallerRole Admin = CallerRole.Admin;

    /// <summary>Not a valid name, so requests that pass authorization create nothing.</summary>
    private const string Name = "-";

    private static readonly Row[] Table =
    [
        new(Reader, "GET /v1/access/revoked"),
        new(Reader, "GET /v1/access/credentials"),
        new(Reader, "GET /v1/removed-networks"),
        new(Reader, "GET /v1/bgp"),
        new(Reader, "GET /v1/cluster", null, Ask.Cluster),
        new(Reader, "GET /v1/cluster/certificates"),
        new(Reader, "GET /v1/definitions"),
        new(Reader, "GET /v1/definitions/{name}"),
        new(Reader, "GET /v1/directory/endpoints", null, Ask.Directory),
        new(Reader, "GET /v1/directory/hosts"),
        new(Reader, "GET /v1/endpoints"),
        new(Reader, "GET /v1/endpoints/{name}", null, Ask.Endpoint),
        new(Reader, "GET /v1/events", null, Ask.Follow),
        new(Reader, "GET /v1/history/events"),
        new(Reader, "GET /v1/history/definitions", new ReplayDefinitionsCommand(DateTimeOffset.UnixEpoch)),
        new(Reader, "GET /v1/history/state", new ReplayCommand(DateTimeOffset.UnixEpoch), Ask.ListPast),
        new(Reader, "GET /v1/journal"),
        new(Reader, "GET /v1/journal/{id}"),
        new(Reader, "GET /v1/journal/{id}/state"),
        new(Reader, "GET /v1/networks", null, Ask.List),
        new(Reader, "GET /v1/networks/{name}", null, Ask.Network),
        new(Reader, "GET /v1/openapi.json"),
        new(Reader, "GET /v1/policy/rules", new ListRulesCommand(), Ask.ListRules),
        new(Reader, "GET /v1/policy/denials", new ListDenialsCommand(), Ask.ListDenials),
        new(Reader, "GET /v1/flows", new ListFlowsCommand(), Ask.ListFlows),
        new(Reader, "GET /v1/traffic", new ListTrafficCommand(), Ask.ListTraffic),
        new(Reader, "GET /v1/traffic/metrics"),
        new(Reader, "GET /v1/routes"),
        new(Reader, "GET /v1/status"),
        new(Reader, "GET /v1/version"),
        new(Reader, "GET /v1/whois", new WhoisCommand(new EndpointSearch(Name, null, 1)), Ask.Whois),
        new(Reader, null, new ListNetworkHostsCommand(Name), Ask.NetworkHosts),
        new(Client, "POST /v1/networks/{name}/check", new CheckNetworkCommand(Name, null)),
        new(Client, "POST /v1/endpoints/{name}/check", new CheckEndpointCommand(Name, Name)),
        new(Client, "POST /v1/networks", TestNode.BuildCreate(Name, "10.1.0.0/24"), Ask.CreateNetwork),
        new(Client, "PATCH /v1/networks/{name}", new UpdateNetworkCommand(Name, new()), Ask.UpdateNetwork),
        new(Client, "PUT /v1/networks/{name}/users/{user}", new AddNetworkUserCommand(Name, Name)),
        new(Client, "POST /v1/apply", new ApplyNetworksCommand(new([])), Ask.ApplyNetworks),
        new(Client, "DELETE /v1/networks/{name}", new RemoveNetworkCommand(Name), Ask.RemoveNetwork),
        new(Connect, "POST /v1/endpoints", TestNode.BuildJoin(Name, Name), Ask.JoinEndpoint),
        new(Connect, "POST /v1/endpoints/{name}/leave", new LeaveEndpointCommand(Name), Ask.LeaveEndpoint),
        new(Connect, "POST /v1/endpoints/{name}/repair", new RepairEndpointCommand(Name), Ask.RepairEndpoint),
        new(Connect, "DELETE /v1/endpoints/{name}", new RemoveEndpointCommand(Name), Ask.RemoveEndpoint),
        new(Attach, null, TestNode.BuildJoin(Name, Name) with { Publish = ["80:80"] }),
        new(Attach, null, TestNode.BuildJoin(Name, Name) with { Routes = ["0.0.0.0/1"] }),
        new(Attach, null, TestNode.BuildJoin(Name, Name) with { Spec = new() { BringsDefault = true } }),
        new(Client, null, TestNode.BuildJoin(Name, Name) with { Expected = new(new() { Name = Name }, false) }),
        new(Client, "POST /v1/policy/rules", new ChangePolicyCommand([], []), Ask.ChangePolicy),
        new(Client, "POST /v1/trace", new TraceCommand(Name, Name), Ask.Trace),
        new(Admin, "POST /v1/removed-networks/{name}/recover", new RecoverNetworkCommand(Name)),
        new(Admin, "PUT /v1/access/revoked/{holder}", new ChangeAccessCommand(Name, IsRevoked: true)),
        new(Admin, "DELETE /v1/access/revoked/{holder}", new ChangeAccessCommand(Name, IsRevoked: false)),
        new(Admin, "POST /v1/cluster/forget/{host}", new ForgetHostCommand(Name)),
        new(Admin, "POST /v1/cluster/form", new FormClusterCommand()),
        new(Admin, "POST /v1/cluster/leave", new LeaveClusterCommand()),
        new(Admin, "POST /v1/cluster/merge", new MergeClusterCommand()),
        new(Admin, "POST /v1/cluster/promote", new PromoteHostCommand()),
        new(Admin, "POST /v1/reload"),
        new(Admin, "GET /v1/cluster/enrolment"),
        new(Admin, "POST /v1/cluster/init"),
        new(Admin, "POST /v1/cluster/join"),
        new(Admin, "GET /v1/cluster/tokens"),
        new(Admin, "POST /v1/cluster/tokens"),
        new(Admin, "POST /v1/access/credentials"),
        new(Admin, "DELETE /v1/cluster/tokens/{id}"),
        new(Admin, "POST /v1/cluster/ca/backup"),
        new(Admin, "POST /v1/cluster/ca/restore"),
        new(Admin, "POST /v1/journal/compact"),
    ];

    private static readonly (CertificateRole Role, string[] Networks, CallerRole Granted)[] Certificates =
    [
        (CertificateRole.Reader, [], Reader),
        (CertificateRole.Connect, [], Connect),
        (CertificateRole.Attach, [], Attach),
        (CertificateRole.Client, [], Client),
        (CertificateRole.Client, ["*"], Client),
        (CertificateRole.Admin, ["*"], Client),
        (CertificateRole.Admin, [], Admin),
        (CertificateRole.Host, [], Admin),
    ];

    private static readonly (Token Token, CallerRole Granted)[] Tokens =
    [
        (new("read", TokenRole.Read), Reader),
        (new("connect", TokenRole.Connect), Connect),
        (new("attach", TokenRole.Attach), Attach),
        (new("client", TokenRole.Client), Client),
        (new("restricted", TokenRole.Admin) { Networks = ["*"] }, Client),
        (new("admin", TokenRole.Admin), Admin),
    ];

    private readonly SecuredHost _host = new();

    public async Task InitializeAsync()
    {
        await _host.Start();
        await _host.WaitUntilRegistered();
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Each_command_is_allowed_only_with_its_required_role_or_a_higher_one()
    {
        var unlisted = typeof(INodeCommand)
            .Assembly.GetTypes()
            .Where(t => !t.IsAbstract && t.IsAssignableTo(typeof(INodeCommand)))
            .Where(t => Table.All(r => r.Command?.GetType() != t))
            .Select(t => new Row(Admin, null, (INodeCommand)RuntimeHelpers.GetUninitializedObject(t)));
        foreach (var row in Table.Where(r => r.Command is not null).Concat(unlisted))
        {
            foreach (var role in Enum.GetValues<CallerRole>())
            {
                var (caller, command) = (new Principal("caller") { Role = role }, row.Command!);
                var refusal = command.Authorize(caller, _host.Host.ReadModels);
                Assert.True((refusal is null) == (role >= row.Required), $"{role}: {command.GetType().Name}");
                var request = new CommandEnvelope(command, default) { Principal = caller };
                if (refusal is not null)
                {
                    Assert.Equal(
                        new Refused(refusal),
                        await _host.Host.Node.Commands.Ask(request, TimeSpan.FromSeconds(30))
                    );
                }
            }
        }
    }

    [Fact]
    public void Checks_are_allowed_for_networks_that_the_caller_may_not_change()
    {
        var (caller, models) = (new Principal("caller") { Networks = ["other"] }, _host.Host.ReadModels);
        Assert.Null(new CheckNetworkCommand(Name, null).Authorize(caller, models));
        Assert.Null(new CheckEndpointCommand(Name, Name).Authorize(caller, models));
        Assert.Equal(RefusalCodes.Forbidden, new RemoveNetworkCommand(Name).Authorize(caller, models)?.Code);
        Assert.Equal(RefusalCodes.Forbidden, new ChangePolicyCommand([], []).Authorize(caller, models)?.Code);
    }

    /// <summary>A host forwards these rights with a request, and version 1.0 knows only may_change.</summary>
    [Fact]
    public void Attach_role_is_forwarded_as_read_only_for_older_hosts()
    {
        var rights = new ClientGuard(PeerCertificate.Of(Certificate(CertificateRole.Attach, []))).Principal;

        Assert.Equal((false, true), (rights.MayChange, rights.MayAttach));
    }

    [Fact]
    public async Task Each_HTTP_route_is_allowed_only_with_its_required_role_or_a_higher_one()
    {
        Assert.Empty(Enum.GetValues<TokenRole>().Except(Tokens.Select(t => t.Token.Role)));
        Assert.Equal(
            [CertificateRole.None],
            Enum.GetValues<CertificateRole>().Except(Certificates.Select(c => c.Role))
        );
        foreach (var (token, granted) in Tokens)
        {
            using var http = _host.Http(token);
            await CheckRoutes(http, $"{token.Name} token", granted);
        }

        foreach (var (role, networks, granted) in Certificates)
        {
            using var http = _host.Http(Certificate(role, networks));
            await CheckRoutes(http, $"{role} certificate", granted);
        }
    }

    [Fact]
    public async Task Certificate_without_a_role_can_neither_read_nor_change_over_HTTP()
    {
        using var http = _host.Http(SecuredHost.Authority.WithoutRole("printer").Certificate);
        foreach (var (method, path) in new[] { ("GET", "/v1/networks"), ("DELETE", $"/v1/networks/{Name}") })
        {
            using var request = new HttpRequestMessage(new(method), path);
            using var response = await http.SendAsync(request);
            Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
            var body = await response.Content.ReadAsStringAsync();
            Assert.Contains("certificate printer has no role", body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Each_client_library_request_is_allowed_only_with_its_required_role_or_a_higher_one()
    {
        Assert.Empty(Enum.GetValues<Ask>().Except(Table.Select(r => r.Request)));
        await Task.WhenAll(Certificates.Select(c => CheckRequests(c.Role, c.Networks, c.Granted)));

        async Task CheckRequests(CertificateRole role, string[] networks, CallerRole granted)
        {
            await using var client = _host.Client(Certificate(role, networks));
            foreach (var row in Table.Where(r => r.Request != Ask.None))
            {
                var error = await Record.ExceptionAsync(() => Send(client, row.Request));
                var code = error is null ? "" : Assert.IsType<IpvlanRefusedException>(error).Code;
                Assert.True((code == RefusalCodes.Forbidden) == (granted < row.Required), $"{role}: {row.Request}");
            }
        }
    }

    private async Task CheckRoutes(HttpClient http, string caller, CallerRole granted)
    {
        var routes = (
            from route in ApiDocument.Routes(_host.App)
            from method in route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods
            select $"{method} {route.RoutePattern.RawText}"
        ).ToList();
        Assert.Empty(Table.Select(r => r.Route).OfType<string>().Except(routes));
        foreach (var route in routes)
        {
            var row = Table.SingleOrDefault(r => r.Route == route);
            if (row is null && granted == Admin)
                continue; // Its effect on the host is unknown.
            if (route == "GET /v1/doctor")
                continue; // It would probe the real kernel and network of the test machine.
            var parts = Regex.Replace(route, "{.*?}", Name).Split(' ');
            using var request = new HttpRequestMessage(new(parts[0]), parts[1] + "?follow=false");
            if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch)
                request.Content = new StringContent(Body(route), Encoding.UTF8, "application/json");
            using var response = await http.SendAsync(request);
            Assert.NotEqual(HttpStatusCode.Unauthorized, response.StatusCode);
            Assert.True(
                (response.StatusCode == HttpStatusCode.Forbidden) == (granted < (row?.Required ?? Admin)),
                $"{caller}: {route} returned {response.StatusCode}, which does not match the table"
            );
        }
    }

    private static string Body(string route) =>
        route switch
        {
            "POST /v1/networks" => $$"""{"name":"{{Name}}"}""",
            "POST /v1/endpoints" => $$"""{"network":"{{Name}}","netns":"{{Name}}"}""",
            "POST /v1/cluster/init" => $$"""{"advertise":"{{Name}}"}""",
            _ => "{}",
        };

    private static Task Send(IpvlanClient client, Ask request) =>
        request switch
        {
            Ask.Cluster => client.Cluster(),
            Ask.List => client.Networks(),
            Ask.Network => client.Network(Name),
            Ask.Endpoint => client.On("h1").Endpoint(Name),
            Ask.Whois => client.Whois(Name),
            Ask.Follow => ReadFirstUpdate(client),
            Ask.CreateNetwork => client.CreateNetwork(new(Name)),
            Ask.Directory => client.AllEndpoints(),
            Ask.NetworkHosts => client.NetworkHosts(Name),
            Ask.UpdateNetwork => client.UpdateNetwork(new(Name)),
            Ask.ApplyNetworks => client.ApplyNetworks(new([new(Name)])),
            Ask.RemoveNetwork => client.RemoveNetwork(Name),
            Ask.JoinEndpoint => client.On("h1").JoinEndpoint(new(Name, Name)),
            Ask.LeaveEndpoint => client.On("h1").LeaveEndpoint(Name),
            Ask.RepairEndpoint => client.On("h1").RepairEndpoint(Name),
            Ask.RemoveEndpoint => client.On("h1").RemoveEndpoint(Name),
            Ask.Trace => client.Trace(Name, Name),
            Ask.ChangePolicy => client.ChangePolicy(new()),
            Ask.ListRules => client.Rules(),
            Ask.ListDenials => client.Denials(),
            Ask.ListFlows => client.Flows(),
            Ask.ListTraffic => client.Traffic(),
            Ask.ListPast => client.GetPastState(DateTimeOffset.UnixEpoch),
            _ => throw new ArgumentOutOfRangeException(nameof(request)),
        };

    private static async Task ReadFirstUpdate(IpvlanClient client)
    {
        await using var updates = client.Follow().GetAsyncEnumerator();
        Assert.True(await updates.MoveNextAsync());
    }

    private static X509Certificate2 Certificate(CertificateRole role, string[] networks) =>
        SecuredHost.Authority.IssueForRole(role, "caller", networks).Certificate;

    private sealed record Row(CallerRole Required, string? Route, INodeCommand? Command = null, Ask Request = Ask.None);
}
