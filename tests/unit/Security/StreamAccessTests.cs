using System.Net;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Tests.Unit.Clients;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Security;

/// <summary>Verifies that open streams and connections lose access when their credential becomes invalid.</summary>
[Trait("run", "ci")]
public sealed class StreamAccessTests : IAsyncLifetime
{
    /// <summary>
    /// Shorter than the event stream's heartbeat interval, to prove that the server closes an idle stream without
    /// waiting for its next write.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(10);

    private readonly SecuredHost _host = new();

    public async Task InitializeAsync()
    {
        await _host.Start();
        await _host.WaitUntilRegistered();
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("token", "revoked", false)]
    [InlineData("token", "expired", true)]
    [InlineData("token", "removed", false)]
    [InlineData("certificate", "revoked", false)]
    [InlineData("certificate", "expired", false)]
    [InlineData("certificate", "untrusted", true)]
    public async Task Event_stream_closes_when_its_credential_becomes_invalid(string kind, string cause, bool isIdle)
    {
        using var other = _host.Http(new Token("other", TokenRole.Read));
        using var http =
            kind == "token"
                ? _host.Http(
                    new Token("eve", TokenRole.Read) { ValidUntil = DateOnly.FromDateTime(DateTime.UtcNow).AddDays(1) }
                )
                : _host.Http(SecuredHost.Authority.IssueForRole(CertificateRole.Reader, "eve").Certificate);
        using var unaffected = await OpenStream(other);
        using var stream = await OpenStream(http);
        using var before = await http.GetAsync("v1/version"); // Leaves a second connection open.
        Assert.Equal(HttpStatusCode.OK, before.StatusCode);

        await Invalidate(cause);
        var leaked = ReadUntil(stream, "afterwards");
        if (isIdle)
            await leaked;
        await CreateNetwork();

        Assert.False(await leaked);
        Assert.True(await ReadUntil(unaffected, "afterwards"));
        using var after = await http.GetAsync("v1/version");
        Assert.Equal(HttpStatusCode.Unauthorized, after.StatusCode);
    }

    [Theory]
    [InlineData("revoked")]
    [InlineData("expired")]
    public async Task Actor_client_receives_nothing_after_its_certificate_becomes_invalid(string cause)
    {
        await using var client = _host.Client(
            SecuredHost.Authority.IssueForRole(CertificateRole.Reader, "eve").Certificate
        );
        await CreateNetwork("before", "10.2.0.0/24");
        await using var follower = new Follower(client, new() { Kinds = [Client.ItemKind.Endpoint] });
        await Eventually.True(() => !follower.News.IsEmpty, "the client receives the initial state");
        await _host.Host.Join("before", "c0");
        await Eventually.True(() => follower.State.Count == 1, "the client receives updates while it has access");
        var rejected = ClusterLog.WaitForNext(_host.Host.Port, cause);
        await client.Cluster(); // Sent after the long poll, so the host has received that too.

        await Invalidate(cause);
        await _host.Host.Join("before", "c1");

        await rejected;
        Assert.Single(follower.State);
    }

    private async Task CreateNetwork(string name = "afterwards", string subnet = "10.1.0.0/24") =>
        Assert.IsType<NetworkReply>(await _host.Host.Ask(TestNode.BuildCreate(name, subnet, ("parent", "eth0"))));

    private async Task Invalidate(string cause)
    {
        var settings = _host.Context.Settings;
        if (cause == "revoked")
            Assert.IsType<AccessReply>(await _host.Host.Ask(new ChangeAccessCommand("eve", IsRevoked: true)));
        else if (cause == "expired")
            _host.AdvanceClock(TimeSpan.FromDays(3));
        else if (cause == "untrusted")
            _host.Context.Settings = settings with { ApiTcp = settings.ApiTcp! with { Clients = new([]) } };
        else
            RemoveLastToken();
    }

    private void RemoveLastToken()
    {
        File.WriteAllLines(_host.Tokens + ".new", File.ReadAllLines(_host.Tokens)[..^1]);
        File.Move(_host.Tokens + ".new", _host.Tokens, overwrite: true);
    }

    private static async Task<StreamReader> OpenStream(HttpClient http)
    {
        var stream = new StreamReader(await http.GetStreamAsync("v1/events?only=journal"));
        Assert.True(await ReadUntil(stream, "event: live"));
        return stream;
    }

    /// <summary>Returns false if the stream closes before the text arrives, and throws on timeout.</summary>
    private static async Task<bool> ReadUntil(StreamReader stream, string text)
    {
        using var timeout = new CancellationTokenSource(CloseTimeout);
        try
        {
            while (await stream.ReadLineAsync(timeout.Token) is { } line)
            {
                if (line.Contains(text, StringComparison.Ordinal))
                    return true;
            }
        }
        catch (IOException) when (!timeout.IsCancellationRequested)
        {
            // The host reset the connection.
        }

        return false;
    }
}
