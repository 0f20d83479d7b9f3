using System.Text.Json;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>cluster ca</c> commands.</summary>
internal static class AuthorityCommands
{
    public static Verb Build(GlobalOptions globals) =>
        new Verb("ca", "Manage the CA that 'cluster init' created", "ipvlanctl cluster ca status").With(
            Status(globals),
            Backup(globals),
            Restore(globals),
            Rotate(globals)
        );

    private static Verb Status(GlobalOptions globals) =>
        new Verb(
            "status",
            "Show this host's certificate expiry and the hosts that have the CA key",
            "ipvlanctl cluster ca status"
        )
        {
            Fields = c => c.EnrolmentStatus,
        }.WithAction(globals, s => s.Show(EnrolmentCommands.StatusPath, c => c.EnrolmentStatus, WriteStatus));

    private static Verb Backup(GlobalOptions globals)
    {
        var folder = CreateFolderArgument();
        return new Verb(
            "backup",
            "Write the CA certificate and its private key to a directory. Run this on the registry host",
            "ipvlanctl cluster ca backup /root/certs"
        )
            .With(folder)
            .WithAction(globals, s => s.SendAndHandle(HttpMethod.Post, "v1/cluster/ca/backup", null, body =>
                {
                    var (certificate, key) = Session.Read(body, c => c.AuthorityBackup);
                    return SecretFiles.Write(s, s.Get(folder), ("ca.key", key), ("ca.pem", certificate));
                }));
    }

    private static Verb Restore(GlobalOptions globals)
    {
        var folder = CreateFolderArgument();
        return new Verb(
            "restore",
            "Install the CA key from a backup, after all hosts that had it were lost",
            "ipvlanctl cluster ca restore /root/certs"
        )
            .With(folder)
            .WithAction(globals, s =>
                SecretFiles.Read(s, Path.Combine(s.Get(folder), "ca.key"), key =>
                    s.SendAndHandle(
                        HttpMethod.Post,
                        "v1/cluster/ca/restore",
                        JsonSerializer.SerializeToUtf8Bytes(new(key), ContractJson.Default.RestoreAuthorityRequest),
                        body => s.Render(body, s.Json, c => c.EnrolmentStatus, WriteStatus)
                    )
                )
            );
    }

    private static Verb Rotate(GlobalOptions globals) =>
        new Verb(
            "rotate",
            "Replace the CA and all host certificates, which ends every profile and join token. Run this on the "
                + "registry host",
            "ipvlanctl cluster ca rotate"
        )
        {
            Fields = c => c.AuthorityRotated,
        }.WithAction(globals, s =>
            s.SendAndHandle(HttpMethod.Post, "v1/cluster/ca/rotate", null, body =>
                s.Render(body, s.Json, c => c.AuthorityRotated, WriteRotation)
            )
        );

    private static void WriteRotation(AuthorityRotated rotated, OutputTarget page)
    {
        page.Out.WriteLine($"The CA is replaced on {Table.Sanitize(string.Join(", ", rotated.Hosts))}.");
        foreach (var name in rotated.Profiles.Select(Table.Sanitize))
            page.Out.WriteLine($"Profile {name} has ended. Issue it again with 'ipvlanctl access renew {name}'.");
        page.Out.WriteLine("Back up the new key with 'ipvlanctl cluster ca backup DIR'.");
    }

    private static void WriteStatus(EnrolmentStatus status, OutputTarget page) =>
        new Fields()
            .Add("Mode", status.Mode)
            .Add("Address", status.Address)
            .Add("Certificate", status.CertificateExpires is { } expires ? $"valid until {expires:u}" : "none")
            .Add("CA key", status.CaKeyHolders.Count > 0 ? string.Join(", ", status.CaKeyHolders) : "not on this host")
            .Write(page);

    private static Argument<string> CreateFolderArgument()
    {
        var folder = new Argument<string>("DIR") { Description = "The directory for ca.pem and ca.key" };
        folder.Validators.Add(result =>
        {
            if (result.Tokens.Any(t => string.IsNullOrWhiteSpace(t.Value)))
                result.AddError("DIR: must not be blank");
        });
        return folder;
    }
}
