using IpvlanActors.Ctl.Support;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>support-bundle</c> command.</summary>
internal static class SupportBundleCommand
{
    public static Verb Build(GlobalOptions globals)
    {
        var output = Flags.One("--out", "FILE", "Archive to create (default: ipvland-support-TIME.tar.gz)");
        var config = Flags.One("--config", "FILE", "The daemon's configuration file, if it is not the default");
        var data = Flags.One("--data", "DIR", "The daemon's data directory, if it is not the configured one");
        return new Verb(
            "support-bundle",
            "Write an archive for a bug report, without keys or tokens, even if ipvland is stopped",
            "ipvlanctl support-bundle"
        )
        {
            ProgressText = "collecting this host's state",
        }
            .With(output, config, data)
            .WithAction(globals, s => Write(s, s.Get(output), s.Get(config), s.Get(data)));
    }

    private static async Task<int> Write(Session session, string? path, string? config, string? data)
    {
        path ??= FormattableString.Invariant($"ipvland-support-{DateTimeOffset.UtcNow:yyyyMMdd-HHmmss}.tar.gz");
        if (Path.Exists(path))
            return session.ReportError($"{path} already exists. Choose another with --out", "file", ExitCode.Refused);
        var collector = new BundleCollector(session);
        var files = await collector.Collect(config, data);
        var isCreated = false;
        try
        {
            await using var archive = SecretFiles.Create(path);
            isCreated = true;
            BundleArchive.Write(archive, files);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            if (isCreated)
                File.Delete(path);
            return session.ReportError(
                $"cannot write {path}. Check its directory's permissions and free space",
                "file",
                ExitCode.Refused
            );
        }

        foreach (var gap in collector.Gaps)
            session.WriteNote($"the bundle lacks {gap}");
        return session.Print(session.Json ? JsonText.FormatArray([path]) : $"{path}\n");
    }
}
