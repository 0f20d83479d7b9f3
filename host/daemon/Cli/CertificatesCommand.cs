using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Security;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland certs --out DIR HOST...</c>: creates the CA and the host certificates that are missing from the
/// directory. It is idempotent, and can be rerun to add hosts.
/// </summary>
public static class CertificatesCommand
{
    private const int FailureExitCode = 1;
    private const int AuthorityDays = 3650;
    private const string AuthorityName = "ca";
    private const UnixFileMode KeyMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode CertificateMode = KeyMode | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Backdates certificates so that hosts with slightly slow clocks accept them.</summary>
    private static readonly TimeSpan ClockSkewAllowance = TimeSpan.FromHours(1);

    /// <param name="args">The arguments after <c>ipvland certs</c>.</param>
    /// <returns>0 on success, 1 if refused, or 2 for a usage error.</returns>
    public static int Run(string[] args, TextWriter output, TextWriter error) =>
        Run(args, output, error, AuthorityCheck.ForThisHost());

    internal static int Run(string[] args, TextWriter output, TextWriter error, AuthorityCheck check)
    {
        var folder = new Option<string>("--out")
        {
            Description = "Output directory; created if it does not exist",
            HelpName = "DIR",
            Required = true,
        };
        var days = new Option<int>("--days")
        {
            Description = "Certificate lifetime in days",
            HelpName = "N",
            DefaultValueFactory = _ => 730,
        };
        var renew = new Option<bool>("--renew") { Description = "Replace existing certificates and keys" };
        var role = new Option<string>("--role")
        {
            Description =
                "host: join the cluster under that name; admin: use the whole API; client: manage networks, "
                + "endpoints and policy rules; attach: read, and join and remove endpoints; "
                + "connect: the same, without published ports or routes; reader: read only",
            HelpName = "ROLE",
            DefaultValueFactory = _ => "host",
        };
        role.AcceptOnlyFromAmong("host", "admin", "client", "attach", "connect", "reader");
        var networks = NetworkPatterns.CreateOption();
        var hosts = new Argument<string[]>("NAME")
        {
            Description = "Host names (as in ipvland.host.name), or names of services or users",
            Arity = ArgumentArity.OneOrMore,
        };
        var root = new RootCommand(
            """
            Create a CA and the TLS certificates that authenticate cluster hosts and API clients.
            A cluster from 'ipvlanctl cluster init' has its own CA. Use 'ipvlanctl access issue' there instead.

            Examples:
              ipvland certs --out /root/certs h1 h2 h3
              ipvland certs --out /root/certs --role client --networks 'team-a-*' deploy
            """
        )
        {
            folder,
            role,
            networks,
            days,
            renew,
            hosts,
        };
        root.SetAction(parsed =>
            CreateCertificates(
                parsed.GetRequiredValue(folder),
                parsed.GetRequiredValue(hosts),
                new(
                    TimeSpan.FromDays(parsed.GetValue(days)),
                    parsed.GetValue(renew),
                    parsed.GetResult(role) is { Implicit: false }
                        ? Enum.Parse<CertificateRole>(parsed.GetRequiredValue(role), ignoreCase: true)
                        : null,
                    parsed.GetValue(networks) is { } patterns ? NetworkPatterns.Parse(patterns) : null
                ),
                output,
                (authority, isForClients) =>
                {
                    if (check.Check(authority, isForClients) is { } warning)
                        error.WriteLine($"ipvland certs: warning: {warning}");
                }
            )
        );
        try
        {
            return CommandSupport.Invoke(root, "ipvland certs", args, output, error);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            error.WriteLine($"ipvland certs: {e.Message}");
            return FailureExitCode;
        }
    }

    private static int CreateCertificates(
        string folder,
        string[] hosts,
        IssueOptions options,
        TextWriter output,
        Action<string, bool> checkAuthority
    )
    {
        foreach (
            var host in hosts.Where(h =>
                h == AuthorityName || h.Length > 63 || Uri.CheckHostName(h) != UriHostNameType.Dns
            )
        )
        {
            throw new ArgumentException(
                $"invalid name '{host}'. Use at most 63 letters, digits, dots and hyphens. The name '{AuthorityName}' "
                    + "is reserved."
            );
        }

        if (options.Validity < TimeSpan.FromDays(1))
            throw new ArgumentException("--days must be 1 or more.");
        if (options is { Networks: not null, Role: null or CertificateRole.Host })
            throw new ArgumentException("--networks cannot restrict a host certificate. Add '--role client'.");
        if (options is { Networks: not null, Role: CertificateRole.Admin })
            throw new ArgumentException("--networks cannot restrict --role admin. Use '--role client' instead.");

        checkAuthority(CertificatePath(folder, AuthorityName), options.Role is not (null or CertificateRole.Host));
        var now = DateTimeOffset.UtcNow;
        Directory.CreateDirectory(folder);
        using var authority = LoadOrCreateAuthority(folder, now, output);
        foreach (var host in hosts)
        {
            if (File.Exists(CertificatePath(folder, host)) && !options.IsRenewal)
            {
                output.WriteLine($"{CertificatePath(folder, host)} already exists (use --renew to replace it)");
                continue;
            }

            var (role, networks) = options.ResolveRole(CertificatePath(folder, host));
            using var certificate = CertificateFactory.Issue(
                authority,
                host,
                PeerCertificate.RoleUri(role, networks),
                now - ClockSkewAllowance,
                now + options.Validity
            );
            using var key = certificate.GetECDsaPrivateKey()!;
            Write(folder, host, certificate, key);
            output.WriteLine(
                $"{CertificatePath(folder, host)} has the role {role.ToString().ToLowerInvariant()} and is valid until "
                    + $"{certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)}"
            );
        }

        output.WriteLine(
            options.Role is null or CertificateRole.Host
                ? GetHostInstructions(hosts[0])
                : GetClientInstructions(hosts[0])
        );
        output.WriteLine($"\nDo not store {AuthorityName}.key on the hosts. Anyone who has it can join the cluster.");
        return 0;
    }

    private static string GetHostInstructions(string host) =>
        $$"""

            Copy {{AuthorityName}}.pem, {{host}}.pem and {{host}}.key (mode 0600, owner root) to host {{host}},
            for example into /etc/ipvland. Then add this to its configuration:

                ipvland.security.tls {
                  ca = "/etc/ipvland/{{AuthorityName}}.pem"
                  certificate = "/etc/ipvland/{{host}}.pem"
                  key = "/etc/ipvland/{{host}}.key"
                }
            """;

    private static string GetClientInstructions(string name) =>
        $"""

            Send {AuthorityName}.pem, {name}.pem and {name}.key to {name} over a secure channel.
            Pass them to MeshCredentials.Load in the client package, or to curl as --cacert, --cert and --key.
            """;

    private static X509Certificate2 LoadOrCreateAuthority(string folder, DateTimeOffset now, TextWriter output)
    {
        if (File.Exists(CertificatePath(folder, AuthorityName)))
        {
            return CredentialFile.ReadCertificate(
                CertificatePath(folder, AuthorityName),
                KeyPath(folder, AuthorityName)
            );
        }
        // The random suffix distinguishes the CAs of different clusters.
        var authority = CertificateFactory.CreateAuthority(
            $"ipvland cluster CA {Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(3))}",
            now - ClockSkewAllowance,
            now + TimeSpan.FromDays(AuthorityDays)
        );
        using var key = authority.GetECDsaPrivateKey()!;
        Write(folder, AuthorityName, authority, key);
        output.WriteLine($"{CertificatePath(folder, AuthorityName)} is a new CA");
        return authority;
    }

    /// <summary>Writes the key first, because the next run treats an existing certificate as complete.</summary>
    private static void Write(string folder, string name, X509Certificate2 certificate, ECDsa key)
    {
        Write(KeyPath(folder, name), key.ExportPkcs8PrivateKeyPem(), KeyMode);
        Write(CertificatePath(folder, name), certificate.ExportCertificatePem(), CertificateMode);
    }

    private static void Write(string path, string pem, UnixFileMode mode)
    {
        File.Delete(path);
        using var file = new FileStream(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = mode,
            }
        );
        using var writer = new StreamWriter(file);
        writer.WriteLine(pem);
        File.SetUnixFileMode(file.SafeFileHandle, mode); // Overrides the restrictive umask.
    }

    private static string CertificatePath(string folder, string name) => Path.Combine(folder, name + ".pem");

    private static string KeyPath(string folder, string name) => Path.Combine(folder, name + ".key");

    /// <param name="Role">The role, or null to keep that of a renewed certificate and otherwise use host.</param>
    /// <param name="Networks">The network patterns, or null to keep those of a renewed certificate.</param>
    private sealed record IssueOptions(
        TimeSpan Validity,
        bool IsRenewal,
        CertificateRole? Role,
        ImmutableArray<string>? Networks
    )
    {
        public (CertificateRole Role, ImmutableArray<string> Networks) ResolveRole(string file)
        {
            if (Role is not null || !File.Exists(file))
                return (Role ?? CertificateRole.Host, Networks ?? []);
            using var existing = X509CertificateLoader.LoadCertificate(CredentialFile.ReadAllBytes(file));
            var known = PeerCertificate.Of(existing);
            return known.Role == CertificateRole.None
                ? (CertificateRole.Host, [])
                : (known.Role, Networks ?? known.Networks);
        }
    }
}
