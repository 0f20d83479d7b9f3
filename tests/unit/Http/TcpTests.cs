using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Tests the TCP API, which requires TLS and authentication.</summary>
public sealed class TcpTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-tcp-").FullName;
    private HttpNode _node = null!;

    private string Tokens => GetPath("tokens");

    public async Task InitializeAsync()
    {
        CertificatesCommand.Run(["--out", _folder, "h1", "ops"], TextWriter.Null, TextWriter.Null);
        CertificatesCommand.Run(["--out", _folder, "--role", "reader", "eve"], TextWriter.Null, TextWriter.Null);
        CertificatesCommand.Run(
            ["--out", _folder, "--role", "client", "--networks", "lab,team-a-*", "ci"],
            TextWriter.Null,
            TextWriter.Null
        );
        CertificatesCommand.Run(["--out", GetPath("foreign"), "ops"], TextWriter.Null, TextWriter.Null);
        await File.WriteAllTextAsync(Tokens, "# who may ask\n");
        _node = await HttpNode.Start(
            Read(
                """bind = "127.0.0.1", port = 0, certificate = "h1.pem", key = "h1.key", tokens = "tokens", client-ca = "ca.pem" """
            )
        );
    }

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Unauthenticated_requests_are_rejected()
    {
        using var http = Client(null, null);
        foreach (var path in (string[])["v1/status", "v1/events", "v1/nothing", ""])
            Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(http, path));
        using var guess = Client("guess", null);
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(guess, "v1/status"));
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.GetAsync("v1/status")).StatusCode);
    }

    [Fact]
    public async Task Token_is_valid_only_while_it_is_in_the_token_file()
    {
        using var reader = Client(CreateToken("eve", TokenRole.Read), null);
        using var admin = Client(CreateToken("ops", TokenRole.Admin), null);
        Assert.Equal(HttpStatusCode.OK, (await Get(reader, "v1/status")).Status);
        Assert.Equal((HttpStatusCode.Forbidden, "forbidden"), await Post(reader));
        Assert.Equal((HttpStatusCode.BadRequest, "name-invalid"), await Post(admin));

        await File.WriteAllLinesAsync(
            Tokens,
            (await File.ReadAllLinesAsync(Tokens)).Where(l => !l.StartsWith("eve", StringComparison.Ordinal))
        );
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(reader, "v1/status"));
        Assert.Equal(HttpStatusCode.OK, (await Get(admin, "v1/status")).Status);

        await File.AppendAllTextAsync(Tokens, "not a line\n");
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(admin, "v1/status"));
    }

    [Fact]
    public async Task Only_certificates_from_the_configured_CA_are_accepted()
    {
        using var ours = Client(null, X509Certificate2.CreateFromPemFile(GetPath("ops.pem"), GetPath("ops.key")));
        Assert.Equal(HttpStatusCode.OK, (await Get(ours, "v1/status")).Status);
        Assert.Equal((HttpStatusCode.BadRequest, "name-invalid"), await Post(ours));
        using var theirs = Client(
            null,
            X509Certificate2.CreateFromPemFile(GetPath("foreign/ops.pem"), GetPath("foreign/ops.key"))
        );
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => theirs.GetAsync("v1/status"));
    }

    [Fact]
    public async Task Certificate_is_limited_to_its_role_and_networks()
    {
        using var reader = Client(null, X509Certificate2.CreateFromPemFile(GetPath("eve.pem"), GetPath("eve.key")));
        Assert.Equal(HttpStatusCode.OK, (await Get(reader, "v1/status")).Status);
        Assert.Equal((HttpStatusCode.Forbidden, "forbidden"), await Post(reader));
        using var limited = Client(null, X509Certificate2.CreateFromPemFile(GetPath("ci.pem"), GetPath("ci.key")));
        Assert.Equal((HttpStatusCode.Forbidden, "forbidden"), await Post(limited, "team-b-web"));
        Assert.Equal((HttpStatusCode.Created, ""), await Post(limited, "team-a-web"));
    }

    [Fact]
    public async Task A_token_can_be_limited_to_networks_and_expires()
    {
        var today = DateOnly.FromDateTime(DateTime.UtcNow);
        using var limited = Client(
            CreateToken(new("ci", TokenRole.Admin) { Networks = ["lab"], ValidUntil = today }),
            null
        );
        Assert.Equal((HttpStatusCode.Forbidden, "forbidden"), await Post(limited, "web"));
        Assert.Equal((HttpStatusCode.Created, ""), await Post(limited, "lab"));
        using var old = Client(CreateToken(new("old", TokenRole.Admin) { ValidUntil = today.AddDays(-1) }), null);
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(old, "v1/status"));
    }

    [Fact]
    public async Task Revoked_identity_is_rejected_until_it_is_reinstated()
    {
        var token = CreateToken("ops", TokenRole.Admin);
        using var admin = Client(token, null);
        using var certificate = Client(
            null,
            X509Certificate2.CreateFromPemFile(GetPath("ops.pem"), GetPath("ops.key"))
        );
        using var other = Client(CreateToken("other", TokenRole.Admin), null);
        Assert.Equal(HttpStatusCode.OK, (await Get(certificate, "v1/status")).Status);

        Assert.Equal(HttpStatusCode.NoContent, (await other.PutAsync("v1/access/revoked/ops", null)).StatusCode);
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(admin, "v1/status"));
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(certificate, "v1/status"));
        Assert.Contains("token other", await other.GetStringAsync("v1/access/revoked"), StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.NoContent, (await other.DeleteAsync("v1/access/revoked/ops")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await Get(admin, "v1/status")).Status);

        // Revoke one of several credentials with the same name by its hash, in OpenSSL format.
        var hash = Convert
            .ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)))
            .Chunk(2)
            .Select(c => new string(c));
        var path = "v1/access/revoked/" + string.Join(':', hash);
        Assert.Equal(HttpStatusCode.NoContent, (await other.PutAsync(path, null)).StatusCode);
        Assert.Equal((HttpStatusCode.Unauthorized, "unauthorized"), await Get(admin, "v1/status"));
        Assert.Equal(HttpStatusCode.OK, (await Get(certificate, "v1/status")).Status);

        Assert.Equal(HttpStatusCode.BadRequest, (await other.PutAsync("v1/access/revoked/h1", null)).StatusCode);
    }

    [Fact]
    public async Task Journal_records_the_caller_identity()
    {
        using var admin = Client(CreateToken("ops", TokenRole.Admin), null);
        Assert.Equal((HttpStatusCode.Created, ""), await Post(admin, "by-token"));
        using var ours = Client(null, X509Certificate2.CreateFromPemFile(GetPath("ops.pem"), GetPath("ops.key")));
        Assert.Equal((HttpStatusCode.Created, ""), await Post(ours, "by-certificate"));
        Assert.Equal((HttpStatusCode.Created, ""), await Post(_node.Http, "by-socket"));

        var created = JournalReader
            .Read(_node.Host.Journal)
            .Where(e => e.Event is NetworkCreated)
            .ToDictionary(e => ((NetworkCreated)e.Event!).Spec.Name, e => e.Principal);
        Assert.Equal("token ops", created["by-token"]);
        Assert.Equal("certificate ops", created["by-certificate"]);
        Assert.Equal($"user {Environment.UserName}", created["by-socket"]);
        Assert.Equal(
            ["NetworkNameReserved", "NetworkCreated"],
            JournalChanges.Load(_node.Host.Journal, "TOKEN op").Events.Select(e => e.Name)
        );
    }

    [Fact]
    public async Task Plaintext_HTTP_is_rejected()
    {
        using var plain = new HttpClient { BaseAddress = new UriBuilder(_node.Tls) { Scheme = "http" }.Uri };
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => plain.GetAsync("v1/status"));
    }

    /// <summary>
    /// Binding fails if the IP address is assigned after ipvland starts, or another program holds the port.
    /// </summary>
    [Fact]
    public async Task Bind_failure_is_reported_and_retried_without_stopping_the_node()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var tcp = Read(
            """bind = "127.0.0.1", port = 0, certificate = "h1.pem", key = "h1.key", tokens = "tokens" """
        ) with
        {
            Port = ((IPEndPoint)taken.LocalEndpoint).Port,
        };
        await using var node = await HttpNode.Start(tcp);
        Assert.Equal(HttpStatusCode.OK, (await node.Http.GetAsync("v1/status")).StatusCode);
        Assert.Contains(
            $"ipvland.api.tcp: failed to listen on 127.0.0.1:{tcp.Port}",
            Assert.Single(node.Node.Context.ReadModels.Reported.Get("TcpApi")).Message,
            StringComparison.Ordinal
        );

        taken.Stop();
        await Eventually.True(
            () => node.HasTls && node.Node.Context.ReadModels.Reported.Get("TcpApi").IsEmpty,
            "the TCP listener opens and the problem is cleared"
        );
    }

    [Fact]
    public async Task API_sends_intermediate_certificates()
    {
        var certificates = new CertificateChainFixture(_folder);
        await File.AppendAllTextAsync(GetPath("h1.pem"), await File.ReadAllTextAsync(GetPath("between.pem")));
        await using var node = await HttpNode.Start(
            Read("""bind = "127.0.0.1", port = 0, certificate = "h1.pem", key = "h1.key", tokens = "tokens" """)
        );
        Assert.Contains("CN=between", await certificates.GetSentSubjects(node.Tls));
    }

    /// <summary>An editor may have removed the final newline.</summary>
    [Fact]
    public async Task Token_is_appended_on_its_own_line_when_the_file_lacks_a_final_newline()
    {
        using var first = Client(CreateToken("eve", TokenRole.Read), null);
        await File.WriteAllTextAsync(Tokens, (await File.ReadAllTextAsync(Tokens)).TrimEnd());
        using var second = Client(CreateToken("ops", TokenRole.Read), null);
        Assert.Equal(
            (HttpStatusCode.OK, HttpStatusCode.OK),
            ((await Get(first, "v1/status")).Status, (await Get(second, "v1/status")).Status)
        );
        Assert.DoesNotContain("", await File.ReadAllLinesAsync(Tokens));
    }

    [Theory]
    [InlineData("""bind = "0.0.0.0" """, "the TCP API always uses TLS")]
    [InlineData("""bind = "127.0.0.1" """, "the TCP API always uses TLS")]
    [InlineData("""bind = "0.0.0.0", certificate = "h1.pem", key = "h1.key" """, "to authenticate clients")]
    [InlineData("""bind = "here" """, "is not an IP address")]
    [InlineData("""tokens = "tokens" """, "ipvland.api.tcp.bind is not")]
    [InlineData(
        """bind = "0.0.0.0", certificate = "none.pem", key = "h1.key", tokens = "tokens" """,
        "ipvland.api.tcp.certificate cannot be loaded"
    )]
    [InlineData(
        """bind = "0.0.0.0", certificate = "h1.pem", key = "h1.key", tokens = "none" """,
        "ipvland.api.tcp.tokens cannot be loaded"
    )]
    [InlineData(
        """bind = "0.0.0.0", certificate = "h1.pem", key = "h1.key", tokens = "h1.pem" """,
        "line 1 is invalid. Expected a name"
    )]
    [InlineData(
        """bind = "0.0.0.0", certificate = "h1.pem", key = "h1.key", client-ca = "h1.key" """,
        "contains no PEM certificate"
    )]
    [InlineData(
        """bind = "0.0.0.0", port = 70000, certificate = "h1.pem", key = "h1.key", client-ca = "ca.pem" """,
        "must be a number from 0 to 65535"
    )]
    public void Insecure_or_unusable_TCP_settings_are_rejected_at_startup(string tcp, string expectedMessage) =>
        Assert.Contains(
            expectedMessage,
            Assert.Throws<ConfigException>(() => Read(tcp)).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void World_writable_token_file_is_rejected()
    {
        File.SetUnixFileMode(Tokens, UnixFileMode.UserRead | UnixFileMode.OtherWrite);
        Assert.Contains(
            "writable by other users",
            Assert.Throws<CredentialsException>(() => TokenFile.Open(Tokens)).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Token_file_is_reloaded_when_its_mode_or_content_changes(bool isSymlink)
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var token = CreateToken("rotated", TokenRole.Read);
        var file = TokenFile.Open(isSymlink ? File.CreateSymbolicLink(GetPath("link"), Tokens).FullName : Tokens);

        File.SetUnixFileMode(Tokens, OwnerOnly | UnixFileMode.OtherWrite);
        Assert.Null(file.Find(token));
        File.SetUnixFileMode(Tokens, OwnerOnly);
        Assert.NotNull(file.Find(token));
        File.WriteAllText(Tokens, "");
        Assert.Null(file.Find(token));
    }

    private string GetPath(string name) => Path.Combine(_folder, name);

    private ApiTcp Read(string tcp)
    {
        var file = GetPath("ipvland.conf");
        var settings = tcp.Replace("\"h1", $"\"{_folder}/h1", StringComparison.Ordinal)
            .Replace("\"tokens", $"\"{_folder}/tokens", StringComparison.Ordinal)
            .Replace("\"ca", $"\"{_folder}/ca", StringComparison.Ordinal);
        File.WriteAllText(file, $"ipvland.api.tcp {{\n{settings.Replace(", ", "\n", StringComparison.Ordinal)}\n}}");
        return DaemonSettings
            .Read(HoconFiles.Load(file, new Dictionary<string, string>()), _folder, GetPath("s"))
            .ApiTcp!;
    }

    private string CreateToken(string name, TokenRole role) => CreateToken(new Token(name, role));

    private string CreateToken(Token limits)
    {
        using var output = new StringWriter();
        Assert.Equal(0, TokenCommand.Create(limits, Tokens, output, TextWriter.Null));
        return output.ToString().Trim();
    }

    private HttpClient Client(string? token, X509Certificate2? certificate)
    {
        var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, serverCertificate, _, _) =>
            new ClientAuthorities([X509CertificateLoader.LoadCertificateFromFile(GetPath("ca.pem"))]).IsTrusted(
                (X509Certificate2)serverCertificate!
            );
        if (certificate is not null)
            handler.SslOptions.ClientCertificates = [certificate];
        var http = new HttpClient(handler) { BaseAddress = _node.Tls };
        if (token is not null)
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return http;
    }

    private static async Task<(HttpStatusCode Status, string Code)> Get(HttpClient http, string path) =>
        await Read(await http.GetAsync(path));

    private static async Task<(HttpStatusCode Status, string Code)> Post(HttpClient http, string name = "-") =>
        await Read(
            await http.PostAsync(
                "v1/networks",
                new StringContent($$"""{"name":"{{name}}"}""", Encoding.UTF8, "application/json")
            )
        );

    private static async Task<(HttpStatusCode Status, string Code)> Read(HttpResponseMessage response)
    {
        using (response)
        {
            var code = response.IsSuccessStatusCode
                ? ""
                : JsonSerializer
                    .Deserialize(await response.Content.ReadAsStringAsync(), ContractJson.Default.Problem)!
                    .Reasons[0]
                    .Code;
            return (response.StatusCode, code);
        }
    }
}
