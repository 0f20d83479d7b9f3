using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using IpvlanActors.Client;
using IpvlanActors.Client.Connections;
using IpvlanActors.Client.Events;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Enrolment;

/// <summary>Issues profiles on h2, which has neither the registry nor the CA key, and uses them.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ProfileTests : IAsyncLifetime
{
    private readonly EnrolledHost _first;
    private readonly EnrolledHost _second;

    public ProfileTests()
    {
        using var authority = HostCertificates.CreateAuthority(DateTimeOffset.UtcNow.AddDays(-3));
        _first = new(authority, 1);
        _second = new(authority, 2, _first);
    }

    public async Task InitializeAsync()
    {
        await _first.Start();
        await _second.Start();
        await Eventually.True(
            () =>
                new[] { _first.Host.ReadModels, _second.Host.ReadModels }.All(m =>
                    m.Catalogue.Current.Hosts.Count == 2 && m.Cluster.Current.Members.Count(h => h.Reachable) == 2
                ),
            "both hosts have registered",
            seconds: 60
        );
    }

    public async Task DisposeAsync()
    {
        await _second.DisposeAsync();
        await _first.DisposeAsync();
    }

    [Fact]
    public async Task Profile_serves_the_client_and_ipvlanctl_until_it_is_revoked_and_renewal_needs_no_restart()
    {
        var profile = GetPath("billing.ipvland");
        await Succeed($"access issue billing --role client --networks lab-* --out {profile}");
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(profile));
        Assert.Equal([_second.Contact, _first.Contact], ClientProfile.Load(profile).Contacts);
        Assert.False(_second.Store.HasAuthorityKey);

        await using var client = IpvlanClient.Connect(new() { Profile = profile });
        await client.CreateNetwork(new("lab-1") { Subnets = ["10.1.0.0/24"] });
        await Succeed($"--profile {profile} network create --subnet 10.2.0.0/24 lab-2");
        await Fail($"--profile {profile} network create --subnet 10.3.0.0/24 web", "[forbidden]");
        await Fail($"--profile {profile} access issue other --out {GetPath("other")}", "[forbidden]");
        Assert.Equal("h2\n", await Succeed($"--profile {profile} status --format {{{{.host}}}}"));
        Assert.Equal(
            "h1\n",
            await Succeed($"--profile {profile} --contact {_first.Contact} status --format {{{{.host}}}}")
        );
        Assert.Contains(
            "certificate billing",
            await Succeed($"--profile {profile} --contact {_first.Contact} events --since 1h --format json"),
            StringComparison.Ordinal
        );

        var old = PeerCertificate.Of(ClientProfile.Load(profile).Credentials.Certificate).Fingerprint;
        await Succeed($"access renew billing --out {profile}");
        await Succeed($"access revoke {old}");
        Assert.Equal(
            "billing,client,lab-*,revoked\nbilling,client,lab-*,valid\n",
            await Succeed("access credentials --format {{.name}},{{.role}},{{.networks}},{{.state}}")
        );
        Assert.Equal(2, (await client.Networks()).Count);

        await Succeed("access revoke billing");
        await Fail($"--profile {profile} status", "certificate billing was revoked", exitCode: 3);
        await Fail($"access renew billing --out {profile}", "the name billing is revoked");
    }

    [Fact]
    public async Task Expiring_profile_is_reported_until_its_client_has_renewed_and_stored_it()
    {
        var (own, stored, fixedTerm) = (GetPath("own"), GetPath("stored"), GetPath("fixed"));
        _first.Clock.WallOffset = TimeSpan.FromDays(-2.5);
        await Issue($"own --role client --networks lab-* --renewable yes --out {own}");
        await Issue($"stored --renewable yes --out {stored}");
        await Issue($"fixed --out {fixedTerm}");
        _first.Clock.WallOffset = TimeSpan.Zero;
        var (before, original) = (Read(own), await File.ReadAllTextAsync(stored));
        await WaitForStatus("profile [a-z]+ expires at .*, followed by [a-z]+, [a-z]+");

        var text = new TaskCompletionSource<string>();
        await using var first = IpvlanClient.Connect(new() { Profile = own });
        await using var second = IpvlanClient.Connect(
            new() { Profile = stored, StoreProfile = (profile, _) => Task.FromResult(text.TrySetResult(profile)) }
        );
        await using var third = IpvlanClient.Connect(new() { Profile = fixedTerm });

        await Eventually.True(() => Read(own).NotAfter > DateTimeOffset.UtcNow.AddDays(2.9), "the file is renewed");
        var after = Read(own);
        Assert.Equal(
            (before.Role, "lab-*", before.KeyHash),
            (after.Role, Assert.Single(after.Networks), after.KeyHash)
        );
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(own));
        Assert.NotEqual(original, await text.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.Equal(original, await File.ReadAllTextAsync(stored));
        await AssertWarnsOfOutdatedFile(stored);
        await WaitForStatus(@"profile fixed expires at \S+ \S+Z(?!,)");
        Assert.Contains("may renew itself", await RenewAs(fixedTerm), StringComparison.Ordinal);

        // A thief of the old file has the key, so the revocation must cover the renewed certificate too.
        await first.Networks();
        await Eventually.True(
            () => _second.Host.ReadModels.Catalogue.Current.Credentials.ContainsKey(after.Fingerprint),
            "the renewal is listed"
        );
        var revoked = await _second.Run($"access revoke {before.Fingerprint}");
        Assert.Contains("matches 2 certificates of profile own.", revoked.Error, StringComparison.Ordinal);
        await Fail($"--profile {own} status", "was revoked", exitCode: 3);

        // This is also how a profile from version 1.0 becomes renewable.
        await Succeed($"access renew fixed --out {fixedTerm}");
        Assert.Equal(365, Read(fixedTerm).RenewalDays);

        async Task Issue(string line) => Assert.Equal(0, (await _first.Run($"access issue {line} --days 3")).Code);

        Task WaitForStatus(string pattern) =>
            Eventually.True(async () => Regex.IsMatch((await _second.Run("status")).Out, pattern), pattern);

        static PeerCertificate Read(string path) =>
            PeerCertificate.Of(ClientProfile.Load(path).Credentials.Certificate);
    }

    private static async Task AssertWarnsOfOutdatedFile(string path)
    {
        var (profile, clock) = (ClientProfile.Load(path), new OffsetClock());
        var renewer = new ProfileRenewer(new(path, profile.Credentials), profile.Contacts, (_, _) => Task.CompletedTask)
        {
            Clock = clock,
        };
        await renewer.Check(CancellationToken.None);
        Assert.Equal((null, null), (renewer.Problem, renewer.CheckStored()));
        clock.WallOffset = TimeSpan.FromMinutes(10);
        Assert.Contains($"{path} still has the certificate", renewer.CheckStored(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Revocation_fails_requests_before_their_timeout_and_pauses_a_subscription_without_a_gap()
    {
        var profile = GetPath("billing.ipvland");
        await Succeed($"access issue billing --role client --out {profile}");
        await using var client = IpvlanClient.Connect(new() { Profile = profile, Timeout = TimeSpan.FromHours(1) });
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        await using var feed = client
            .ReadSubscription<NetworkCreated>(null, deadline.Token)
            .GetAsyncEnumerator(deadline.Token);
        await Next<Subscribed>();

        await Succeed("access revoke billing");
        Assert.Contains(
            "billing was revoked",
            (await Next<SubscriptionPaused>()).Reason.Text,
            StringComparison.Ordinal
        );
        var refused = await Assert.ThrowsAsync<IpvlanRefusedException>(() => client.Networks(cancel: deadline.Token));
        Assert.Equal("unauthorized", refused.Code);

        await Succeed("network create --subnet 10.1.0.0/24 later");
        await Succeed("access allow billing");
        await Next<Subscribed>();
        Assert.Equal("later", (await Next<NetworkCreated>()).Name);

        async Task<T> Next<T>()
        {
            do
            {
                await feed.MoveNextAsync();
            } while (feed.Current is CursorAdvanced);
            return Assert.IsType<T>(feed.Current);
        }
    }

    [Fact]
    public async Task Certificate_request_keeps_the_key_out_of_the_profile_and_bad_input_issues_nothing()
    {
        var (profile, request) = (GetPath("ops.ipvland"), GetPath("ops.csr"));
        using var key = RSA.Create(2048);
        await File.WriteAllTextAsync(request, CreateRequest(key));
        await Fail($"access issue h1.example.com --out {profile}", "[host-exists]");
        await Fail($"access issue a/b --out {profile}", "[name-invalid]");
        await Fail($"access issue ops --days 0 --out {profile}", "invalid lifetime of 0 days");
        await Fail($"access issue ops --role admin --networks a --out {profile}", "cannot be restricted");
        await Fail($"access issue ops --networks a,,b --out {profile}", "invalid networks 'a,,b'");
        await Fail(
            $"access issue ops --request {_second.Store.AuthorityPath} --out {profile}",
            "invalid certificate request"
        );
        await Fail($"access issue ops --out {GetPath("missing/ops")}", "cannot write");
        await Fail($"access issue ops --out {request}", "already exists");
        await Fail($"access renew ops --out {request}", "is not a profile of ops");
        await Fail($"access renew ops --out {profile}", "[credential-unknown]");
        using (var weak = RSA.Create(1024))
            await File.WriteAllTextAsync(GetPath("weak.csr"), CreateRequest(weak));
        await Fail($"access issue ops --request {GetPath("weak.csr")} --out {profile}", "RSA with 1024 bits");
        Assert.Empty(_first.Host.ReadModels.Catalogue.Current.Credentials);
        Assert.Empty(Directory.GetFiles(_second.Host.Folder, "ops.ipvland*"));

        await Succeed($"access issue ops --role admin --days 2 --request {request} --out {profile}");
        Assert.DoesNotContain("PRIVATE KEY", await File.ReadAllTextAsync(profile), StringComparison.Ordinal);
        await Fail($"access issue ops --role admin --out {GetPath("again")}", "[credential-exists]");
        await Fail($"--profile {profile} status", "ops.key, the private key of profile", exitCode: 3);
        await File.WriteAllTextAsync(GetPath("ops.key"), key.ExportPkcs8PrivateKeyPem());
        await Succeed($"--profile {profile} access issue eve --role reader --out {GetPath("eve")}");
        await Fail(
            $"--profile {profile} --contact {_first.Contact} cluster ca backup {GetPath("ca")}",
            "cannot export the CA key"
        );
        await Fail($"--profile {profile} journal ls", "works only on the host itself", exitCode: 2);

        var closed = $"127.0.0.1:{FreePort.Next()}";
        await File.WriteAllTextAsync(
            profile,
            $"contacts = {closed}, {_first.Contact}\n{await File.ReadAllTextAsync(profile)}"
        );
        var skipped = await Tool.Run($"--profile {profile} status --format {{{{.host}}}}");
        Assert.Equal("h1\n", skipped.Out);
        Assert.Contains($"{closed}: unreachable (connection refused)", skipped.Error, StringComparison.Ordinal);

        _first.Clock.WallOffset = TimeSpan.FromDays(3);
        await Fail($"--profile {profile} status", "certificate ops has expired", exitCode: 3);
    }

    [Fact]
    public async Task Printed_profile_is_usable()
    {
        var profile = GetPath("printed.ipvland");
        await File.WriteAllTextAsync(profile, await Succeed("access issue printed --role reader --out -"));

        await Succeed($"--profile {profile} network ls");
    }

    [Fact]
    public async Task Request_is_accepted_as_Java_and_Windows_tools_save_it()
    {
        using var key = RSA.Create(2048);
        var (pem, file) = (CreateRequest(key), GetPath("saved.csr"));
        var windows = pem.Replace("CERTIFICATE", "NEW CERTIFICATE", StringComparison.Ordinal)
            .ReplaceLineEndings("\r\n");
        byte[][] forms =
        [
            Encoding.ASCII.GetBytes(windows),
            Encoding.UTF8.GetBytes('\uFEFF' + pem),
            Encoding.Unicode.GetBytes('\uFEFF' + windows),
            Encoding.BigEndianUnicode.GetBytes('\uFEFF' + pem),
            Encoding.ASCII.GetBytes($"{key.ExportPkcs8PrivateKeyPem()}\n{new string('#', 20_000)}\n{pem}"),
            Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]),
        ];

        foreach (var form in forms)
        {
            await File.WriteAllBytesAsync(file, form);
            using var issued = X509Certificate2.CreateFromPem(
                await Succeed($"access issue a --request {file} --out -")
            );
            Assert.Equal(key.ExportSubjectPublicKeyInfo(), issued.PublicKey.ExportSubjectPublicKeyInfo());
        }

        await File.WriteAllBytesAsync(file, new byte[(1 << 20) + 1]);
        await Fail($"access issue a --request {file} --out -", "larger than 1 MiB");
    }

    [Fact]
    public async Task Attach_profile_cannot_change_networks_or_rules_and_keeps_its_role_when_renewed()
    {
        var profile = GetPath("billing.ipvland");
        await Succeed("network create --subnet 10.1.0.0/24 bank");
        await Succeed("network create --subnet 10.2.0.0/24 other");
        await Succeed($"access issue billing --role attach --networks bank --out {profile}");
        await Succeed($"access renew billing --out {profile}");
        var netns = _second.Host.Kernel.AddSandbox("/run/netns/teller").Path;

        await Succeed($"--profile {profile} endpoint join bank --netns {netns} --name teller");
        await Succeed($"--profile {profile} endpoint rm teller");
        await Fail($"--profile {profile} endpoint join other --netns {netns}", "[forbidden]");
        await Fail($"--profile {profile} network update -o policy=open bank", "requires the client role");
        await Fail($"--profile {profile} policy allow bank bank", "requires the client role");
    }

    [Fact]
    public async Task Revoke_and_allow_accept_every_unambiguous_spelling_and_report_the_match()
    {
        var profile = GetPath("production.ipvland");
        await Succeed($"access issue billing --out {profile}");
        var hash = PeerCertificate.Of(ClientProfile.Load(profile).Credentials.Certificate).Fingerprint;
        string[] names = ["billing", "/gone/billing.ipvland", profile, "CN=billing"];
        string[] hashes =
        [
            hash[..12],
            $"sha256:{hash}",
            string.Join(':', hash[..8].ToUpperInvariant().Chunk(2).Select(pair => new string(pair))),
        ];
        foreach (var text in names.Concat(hashes))
        {
            var holder = names.Contains(text) ? "billing" : hash;
            await AssertChange($"revoke {text}", holder, "matches 1 certificate of profile billing");
            Assert.True(_second.Host.ReadModels.IsRevoked("billing", hash), text);
            await AssertChange($"allow {text}", holder, $"matches the revocation of {holder}");
            Assert.Empty(_second.Host.ReadModels.Catalogue.Current.Revoked);
        }

        foreach (var text in (string[])["Billing", "billing.ipvland"])
        {
            await AssertChange($"revoke {text}", $"{text}\nbilling", "matches 1 certificate of profile billing");
            await AssertChange($"allow {text}", $"{text}\nbilling", "and the revocation of billing");
            await Succeed("access revoke billing");
            await AssertChange($"allow {text}", "billing", "matches the revocation of billing");
        }

        await AssertChange("allow billing", "billing", "no revocation matches 'billing'");
        await Fail("access revoke biling", "no profile or host matches 'biling'; did you mean billing?");
        await Fail($"access revoke {hash[..4]}", "add --exact");
        await AssertChange("revoke --exact Billing", "Billing", "no profile or host matches");
        await Succeed($"access issue BILLING --out {GetPath("upper")}");
        await Fail("access revoke CN=bilLing", "matches BILLING and billing");
        await Fail("access revoke bilLing", "matches BILLING and billing");
        Assert.Equivalent((string[])["Billing"], _second.Host.ReadModels.Catalogue.Current.Revoked.Keys, strict: true);

        async Task AssertChange(string line, string holder, string note)
        {
            var result = await _second.Run($"access {line}");
            Assert.Equal((0, $"{holder}\n"), (result.Code, result.Out));
            Assert.Contains(note, result.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Revoke_and_allow_cover_both_a_token_and_the_profile_that_its_name_resembles()
    {
        await Succeed($"access issue Ops --out {GetPath("ops")}");

        Assert.Equal("ops\nOps\n", await Succeed("access revoke ops"));
        Assert.True(_second.Host.ReadModels.IsRevoked("ops", hash: ""));
        AssertRevoked("Ops", "ops");
        await Succeed("access revoke OPS --exact");
        await Succeed("access allow ops");
        AssertRevoked("OPS");

        using var json = System.Text.Json.JsonDocument.Parse(await Succeed("access revoke --format json ops"));
        await Succeed("access allow --exact ops");
        AssertRevoked("OPS", "Ops");

        // The exact name of a profile never stands for another one.
        await Succeed($"access issue ops --out {GetPath("lower")}");
        Assert.Equal("ops\n", await Succeed("access revoke ops"));
        await Succeed("access allow ops");
        AssertRevoked("OPS", "Ops");

        void AssertRevoked(params string[] holders) =>
            Assert.Equal(holders, _second.Host.ReadModels.Catalogue.Current.Revoked.Keys.Order(StringComparer.Ordinal));
    }

    private static string CreateRequest(RSA key) =>
        new CertificateRequest(
            "CN=ignored",
            key,
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1
        ).CreateSigningRequestPem();

    /// <summary>Requests a renewal, whether or not the certificate allows it, and returns the reply.</summary>
    private async Task<string> RenewAs(string profile)
    {
        var credentials = ClientProfile.Load(profile).Credentials;
        var (stream, _) = await ContactDialer.Dial(_second.Contact, credentials, default);
        using var http = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(stream) }
        );
        using var response = await http.PostAsJsonAsync(
            "http://localhost/v1/access/renewal",
            new { signingRequest = "" }
        );
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        return await response.Content.ReadAsStringAsync();
    }

    private string GetPath(string name) => Path.Combine(_second.Host.Folder, name);

    private async Task<string> Succeed(string line)
    {
        var result = await _second.Run(line);
        Assert.True(result.Code == 0, $"{line}: {result}");
        return result.Out;
    }

    private async Task Fail(string line, string cause, int exitCode = 1)
    {
        var result = await _second.Run(line);
        Assert.True(
            result.Code == exitCode && result.Error.Contains(cause, StringComparison.Ordinal),
            $"{line}: {result}"
        );
    }
}
