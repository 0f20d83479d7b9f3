using IpvlanActors.Ctl.Commands;

namespace IpvlanActors.Ctl.Line;

/// <summary>Builds and runs the ipvlanctl command tree.</summary>
internal static class CommandLine
{
    /// <summary>
    /// Disables @file arguments. Names may start with @, and no command line is long enough to need them.
    /// </summary>
    private static readonly ParserConfiguration Parser = new() { ResponseFileTokenReplacer = null };

    public static Task<int> Invoke(string[] args, TextWriter output, TextWriter error) =>
        Invoke(args, new CliEnvironment(output, error));

    public static async Task<int> Invoke(string[] args, CliEnvironment environment)
    {
        var root = Build(environment);
        var (normalized, switchErrors) = ArgumentNormalizer.Normalize(args, root);
        var parsed = root.Parse(normalized, Parser);
        string[] errors = parsed.Action is HelpWithExamples ? [] : [.. switchErrors, .. Usage.GetErrors(parsed)];
        if (errors.Length > 0)
            return ReportUsageErrors(errors, parsed.CommandResult.Command, environment.Error);

        // Ctrl-C needs no cleanup, so no handler is installed. SIGINT terminates the process (status 130).
        return await parsed.InvokeAsync(
            new InvocationConfiguration
            {
                Output = environment.Out,
                Error = environment.Error,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
            }
        );
    }

    public static Verb Build(CliEnvironment environment)
    {
        var globals = new GlobalOptions(environment);
        var root = new Verb(
            "ipvlanctl",
            "Manage the networks, endpoints and routes of an ipvland node through its API socket.",
            "ipvlanctl network create -o nat=on shop",
            "ipvlanctl endpoint join shop --netns web",
            "ipvlanctl compose up -d",
            "ipvlanctl status"
        );
        root.With(globals.Socket, globals.Profile, globals.Contact, globals.Format, HelpWithExamples.Option());
        root.With(NodeCommands.Status(globals), NetworkCommands.Build(globals), EndpointCommands.Build(globals));
        root.With(PolicyCommands.Build(globals), ApplyCommand.Build(globals), ComposeCommand.Build(globals));
        root.WithGroup(
            "Diagnostic commands",
            NodeCommands.Doctor(globals),
            TraceCommands.Build(globals),
            FlowsCommand.Build(globals),
            WhoisCommand.Build(globals),
            EventCommands.Build(globals),
            TopCommand.Build(globals),
            SupportBundleCommand.Build(globals)
        );
        root.WithGroup(
            "Cluster commands",
            ClusterCommands.Build(globals),
            AccessCommands.Build(globals),
            RouteCommands.Build(globals),
            BgpCommands.Build(globals)
        );
        root.WithGroup(
            "Maintenance commands",
            DockerCommands.Build(globals),
            JournalCommands.Build(globals),
            PageCommand.Build(globals),
            ReloadCommand.Build(globals),
            NodeCommands.Uninstall(globals),
            NodeCommands.Version(globals),
            CompletionCommands.Script(globals),
            CompletionCommands.Complete(globals, root)
        );
        return root;
    }

    private static int ReportUsageErrors(IEnumerable<string> errors, Command command, TextWriter error)
    {
        foreach (var text in errors)
            error.WriteLine($"ipvlanctl: {PrintableText.Escape(text)} [usage]");
        error.WriteLine(Usage.FormatHint(command));
        return ExitCode.Usage;
    }
}
