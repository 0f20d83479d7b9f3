using System.Runtime.InteropServices;
using IpvlanActors.Ctl.Compose;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>compose</c> command, which runs this host's part of a Compose project.</summary>
internal static class ComposeCommand
{
    private const string Name = "compose";

    public static Verb Build(GlobalOptions globals)
    {
        var words = new Argument<string[]>("ARGUMENT")
        {
            Description = "The options, command and arguments of 'docker compose'",
            Arity = ArgumentArity.OneOrMore,
        };
        return new Verb(
            Name,
            "Run Docker Compose with networks that span the cluster, and with the services that x-hosts places here",
            "ipvlanctl compose up -d",
            "ipvlanctl compose ps",
            "ipvlanctl compose -f shop.yaml down"
        )
            .With(words)
            .WithAction(globals, s => s.CatchInvalidResponse(() => Run(s, s.Get(words))));
    }

    /// <summary>Inserts <c>--</c> after the command, because Compose has options with the names of our own.</summary>
    public static string[] ProtectArguments(string[] args)
    {
        var index = 0;
        while (index < args.Length && args[index].StartsWith("--", StringComparison.Ordinal))
            index += args[index].Contains('=', StringComparison.Ordinal) ? 1 : 2;
        return args.Skip(index).ToArray() is [Name, not ("-h" or "--help" or "--"), ..] rest
            ? [.. args[..index], Name, "--", .. rest[1..]]
            : args;
    }

    private static async Task<int> Run(Session session, string[] words)
    {
        if (session.IsRemote)
            return session.RefuseRemote();
        try
        {
            var (engine, arguments) = (new ComposeEngine(session.Environment), ComposeArguments.Parse(words));
            if (arguments.Command is null or "version" or "ls" || arguments.Has("--help", "-h"))
                return await engine.Run([Name, .. words]);
            if (arguments.Has("--dry-run"))
            {
                throw ComposeException.Refuse(
                    "--dry-run is not supported. 'ipvlanctl compose config' shows this host's part."
                );
            }
            if (arguments.Options.Exists(option => option is { Flag: "-f" or "--file", Value: "-" }))
                throw ComposeException.Refuse("the file cannot come from standard input. Save it first.");
            return await RunInFolder(session, engine, arguments);
        }
        catch (ComposeException e)
        {
            return e.Report(session);
        }
    }

    private static async Task<int> RunInFolder(Session session, ComposeEngine engine, ComposeArguments arguments)
    {
        var folder = Directory.CreateTempSubdirectory("ipvland-compose-").FullName;

        // Handlers run in the reverse order of their registration. That of a running Compose cancels the signal.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, DeleteUnlessCancelled);
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, DeleteUnlessCancelled);
        try
        {
            return await new ComposeRun(session, engine, arguments, folder).Run();
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        void DeleteUnlessCancelled(PosixSignalContext context)
        {
            if (!context.Cancel)
                Directory.Delete(folder, recursive: true);
        }
    }
}
