using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>access</c> commands that issue, renew and list profiles.</summary>
internal static class CredentialCommands
{
    private const string Path = "v1/access/credentials";

    public static Verb Issue(GlobalOptions globals)
    {
        var role = Flags.Choice(
            "--role",
            "reader: read only; connect: also join and remove endpoints; attach: also publish ports and set routes; "
                + "client: also manage networks and policy rules, and so open any network; "
                + "admin: use the whole API (default: client)",
            "reader",
            "connect",
            "attach",
            "client",
            "admin"
        );
        var networks = Flags.One(
            "--networks",
            "PATTERNS",
            "Restrict the connect, attach or client role to these networks, and forbid changes to rules. "
                + "Comma-separated names with wildcards, such as 'team-a-*,lab'"
        );
        var verb = new Verb(
            "issue",
            "Write a profile with which a service or ipvlanctl connects to the cluster from any machine",
            "ipvlanctl access issue billing --role attach",
            "ipvlanctl access issue billing --request billing.csr --networks 'billing-*'"
        )
        {
            Fields = c => c.CredentialSummary,
        };
        return AddAction(verb.With(role, networks), globals, s =>
            new(Role: s.Get(role) ?? "client", Networks: s.Get(networks))
        );
    }

    public static Verb Renew(GlobalOptions globals)
    {
        var verb = new Verb(
            "renew",
            "Replace a profile with a new one that has the same rights. The old one stays valid until it expires",
            "ipvlanctl access renew billing"
        )
        {
            Fields = c => c.CredentialSummary,
        };
        return AddAction(verb, globals, _ => new(Renew: true));
    }

    public static Verb List(GlobalOptions globals) =>
        new ListCommandBuilder<CredentialSummary>(
            c => c.CredentialSummary,
            "names",
            new("NAME", "name"),
            new("ROLE", "role", "reader", "connect", "attach", "client", "admin"),
            new("NETWORKS", "networks"),
            new("STATE", "state", "valid", "expired", "revoked"),
            new("EXPIRES", "expires"),
            new("ISSUED BY", "issuedBy"),
            new("SHA-256", "fingerprint")
        )
        {
            Formatters = { ["expires"] = r => $"{Session.Read(r, c => c.CredentialSummary).Expires:u}" },
        }.Build(
            new Verb(
                "credentials",
                "List the profiles and other certificates that the cluster has issued",
                "ipvlanctl access credentials"
            )
            {
                Fields = c => c.CredentialSummary,
            },
            globals,
            _ => Path
        );

    private static Verb AddAction(Verb verb, GlobalOptions globals, Func<Session, IssueCredentialRequest> getRights)
    {
        var name = Flags.Ref("NAME", "The name of the service or user");
        var output = Flags.One("--out", "FILE", "The profile to write, or - for stdout (default: NAME.ipvland)");
        var request = Flags.One(
            "--request",
            "FILE",
            "Sign this certificate request, or - for stdin, instead of generating a key. The profile then has no key"
        );
        var days = Flags.One("--days", "N", $"Lifetime in days (default: {new IssueCredentialRequest().Days})");
        days.Validators.Add(result =>
        {
            foreach (
                var token in result.Tokens.Where(t =>
                    t.Value.Length > 0 && !ushort.TryParse(t.Value, CultureInfo.InvariantCulture, out _)
                )
            )
            {
                result.AddError($"--days: '{token.Value}' is not a number of days");
            }
        });
        var renewable = Flags.Choice(
            "--renewable",
            "Whether a .NET service may renew the profile itself until it is revoked (default: yes, unless --days "
                + "sets another lifetime)",
            "yes",
            "no"
        );
        return verb.With(name, output, request, days, renewable)
            .WithAction(globals, s =>
            {
                var body = getRights(s) with
                {
                    Name = s.Get(name),
                    Renewable = s.Get(renewable) is { } choice ? choice == "yes" : null,
                };
                if (s.Get(days) is { } count)
                    body = body with { Days = ushort.Parse(count, CultureInfo.InvariantCulture) };
                var file = s.Get(output) ?? $"{System.IO.Path.GetFileName(body.Name)}.ipvland";
                return s.Get(request) is { } path
                    ? SecretFiles.ReadBytes(s, path, bytes => WriteProfileForRequest(s, body, file, path, bytes))
                    : WriteProfileWithKey(s, body, file);
            });
    }

    private static Task<int> WriteProfileForRequest(
        Session session,
        IssueCredentialRequest request,
        string file,
        string source,
        byte[] content
    ) =>
        (SigningRequestText.FromDer(content) ?? SigningRequestText.Find(CredentialFile.Decode(content))) is { } pem
            ? WriteProfile(session, request with { SigningRequest = pem }, file, null)
            : Task.FromResult(
                session.ReportError(
                    $"invalid certificate request: {source} contains no PKCS #10 request in PEM or DER format. Create "
                        + "one with 'openssl req -new', 'keytool -certreq' or 'certreq -new'",
                    RefusalCodes.RequestInvalid,
                    ExitCode.Refused
                )
            );

    /// <summary>Generates the key here, so that no host receives it.</summary>
    private static Task<int> WriteProfileWithKey(Session session, IssueCredentialRequest request, string file)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var pem = new CertificateRequest("CN=client", key, HashAlgorithmName.SHA256).CreateSigningRequestPem();
        return WriteProfile(session, request with { SigningRequest = pem }, file, key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>
    /// Opens the file before the request, so that a bad path issues no certificate. A renewal writes in place, which
    /// keeps the file's owner and reaches containers that mount it.
    /// </summary>
    private static async Task<int> WriteProfile(
        Session session,
        IssueCredentialRequest request,
        string file,
        string? key
    )
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.IssueCredentialRequest);
        if (file == "-")
        {
            return await session.SendAndHandle(HttpMethod.Post, Path, json, body =>
                session.Print(FormatProfile(Session.Read(body, c => c.IssuedCredentialReply), key))
            );
        }

        var isIncomplete = false;
        try
        {
            if (CheckReplaceable(file, request) is { } problem)
                return session.ReportError(problem, "file", ExitCode.Refused);

            // An interrupted command leaves an empty file, which CheckReplaceable accepts.
            var isNew = !File.Exists(file);
            await using var stream = isNew
                ? SecretFiles.Create(file)
                : new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.Read);
            isIncomplete = isNew;
            return await session.SendAndHandle(HttpMethod.Post, Path, json, body =>
            {
                var reply = Session.Read(body, c => c.IssuedCredentialReply);
                var profile = Encoding.UTF8.GetBytes(FormatProfile(reply, key));
                stream.Write(profile);
                stream.SetLength(profile.Length);
                stream.Flush(flushToDisk: true);
                isIncomplete = false;
                return Report(session, reply, file, hasKey: key is not null);
            });
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return session.ReportError(
                $"cannot write {file}. Check its directory, permissions and free space, or print it with --out -",
                "file",
                ExitCode.Refused
            );
        }
        finally
        {
            if (isIncomplete)
                File.Delete(file);
        }
    }

    private static string FormatProfile(IssuedCredentialReply reply, string? key) =>
        ClientProfile.Format(reply.Contacts, reply.Certificate, reply.Authority, key);

    /// <returns>Why the file must be kept, or null if it is missing or is the profile that is being renewed.</returns>
    private static string? CheckReplaceable(string file, IssueCredentialRequest request)
    {
        if (new FileInfo(file) is { Exists: false } or { Length: 0, UnixFileMode: SecretFiles.OwnerOnly })
            return null;
        if (!request.Renew)
            return $"{file} already exists. Replace it with 'ipvlanctl access renew', or use --out for another file";
        return ClientProfile.FindHolder(CredentialFile.ReadText(file) ?? "") == request.Name
            ? null
            : $"{file} is not a profile of {request.Name}. Specify another file with --out";
    }

    private static bool IsRenewable(string pem)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        return PeerCertificate.Of(certificate).RenewalDays > 0;
    }

    private static int Report(Session session, IssuedCredentialReply reply, string file, bool hasKey) =>
        session.Render(
            JsonSerializer.SerializeToUtf8Bytes(reply.Credential, ContractJson.Default.CredentialSummary),
            session.Json,
            c => c.CredentialSummary,
            (credential, page) =>
                new Fields()
                    .Add("Profile", file)
                    .Add(
                        "Key",
                        hasKey ? "in the profile, so keep it secret" : $"expected in {ClientProfile.GetKeyPath(file)}"
                    )
                    .Add("Role", credential.Role)
                    .Add("Networks", credential.Networks)
                    .Add("Expires", $"{credential.Expires:u}")
                    .Add("Renewable", IsRenewable(reply.Certificate) ? "yes" : "no")
                    .Add("SHA-256", credential.Fingerprint)
                    .Write(page)
        );
}
