using IpvlanActors.Ctl.Docker;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>docker</c> commands. They connect to dockerd as well as to the node.</summary>
internal static class DockerCommands
{
    private const string DefaultSocket = "/run/docker.sock";
    private const string UnixScheme = "unix://";

    /// <summary>The size of <c>sun_path</c> without its terminator.</summary>
    private const int MaxSocketPathBytes = 107;

    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "docker",
            "Take over networks from Docker's ipvlan and macvlan drivers",
            "ipvlanctl docker migrate db_net"
        ).With(Migrate(globals));

    private static Verb Migrate(GlobalOptions globals)
    {
        var network = Flags.Ref("NETWORK", "The network's name in Docker");
        var dryRun = Flags.Switch("--dry-run", "Run the checks and list the containers without changing anything");
        var rollback = Flags.Switch("--rollback", "Return to Docker's driver after a finished or unfinished migration");
        var driver = Flags.One("--driver", "NAME", "Docker's name for the ipvland driver (default: detected)");
        var socket = Flags.One(
            "--docker-socket",
            "PATH",
            $"dockerd's socket (default: DOCKER_HOST, or {DefaultSocket})"
        );
        var verb = new Verb(
            "migrate",
            "Move a network and its containers from Docker's ipvlan driver to ipvland, keeping addresses, aliases and "
                + "the name. Running containers are disconnected briefly. Repeat the command to resume it",
            "ipvlanctl docker migrate db_net --dry-run",
            "ipvlanctl docker migrate db_net",
            "ipvlanctl docker migrate db_net --rollback"
        );
        return verb.With(network, dryRun, rollback, driver, socket)
            .WithAction(globals, s => s.CatchInvalidResponse(async () =>
                {
                    if (s.IsRemote)
                        return s.RefuseRemote();
                    try
                    {
                        var path = ResolveSocket(s.Get(socket), s.Environment.GetVariable("DOCKER_HOST"));
                        using var exclusive = Migration.Lock(path, s.Get(network));
                        using var docker = new MigrationApi(path, s.Environment.RequestTimeout);
                        return await new Migration(s, docker, s.Get(network), s.Get(rollback)).Run(
                            s.Get(driver),
                            s.Get(dryRun)
                        );
                    }
                    catch (MigrationException e)
                    {
                        return s.ReportError(e.Error);
                    }
                }));
    }

    private static string ResolveSocket(string? option, string? variable)
    {
        var text = option ?? (string.IsNullOrEmpty(variable) ? DefaultSocket : variable);
        var path = text.StartsWith(UnixScheme, StringComparison.Ordinal) ? text[UnixScheme.Length..] : text;
        return
            path.Length > 0
            && !path.Contains("://", StringComparison.Ordinal)
            && System.Text.Encoding.UTF8.GetByteCount(path) <= MaxSocketPathBytes
            ? path
            : throw MigrationException.Refuse(
                $"'{text}' is not the path of a Unix socket. Run the command on Docker's host, and specify dockerd's "
                    + "socket with --docker-socket."
            );
    }
}
