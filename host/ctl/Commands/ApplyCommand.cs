using System.Text.Json;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>apply</c> command. It parses the file, and the daemon plans and makes the changes.</summary>
internal sealed class ApplyCommand
{
    private const int MaxPrintedErrors = 100;
    private const string Route = "v1/apply";

    private readonly Option<string?> _file = Flags.One(
        "--file",
        "FILE",
        "A YAML file with a Compose 'networks:' section, or - for standard input"
    );
    private readonly Option<bool> _dryRun = Flags.Switch(
        "--dry-run",
        "Validate the file and show the changes without making them"
    );
    private readonly Option<bool> _prune = Flags.Switch(
        "--prune",
        "Remove networks that apply created for the file's project and that the file no longer lists"
    );
    private readonly Option<bool> _skipDriverless = Flags.Switch(
        "--skip-driverless",
        "Skip networks without a 'driver', which are bridges to Compose, instead of creating them in ipvland"
    );

    public static Verb Build(GlobalOptions globals) => new ApplyCommand().BuildCommand(globals);

    private Verb BuildCommand(GlobalOptions globals)
    {
        _file.Aliases.Add("-f");
        _file.Required = true;
        var verb = new Verb(
            "apply",
            "Create and update networks to match a file, and add its policy rules",
            "ipvlanctl apply -f networks.yaml --dry-run",
            "ipvlanctl apply -f networks.yaml",
            "ipvlanctl apply -f compose.yaml --prune"
        )
        {
            Fields = c => c.ApplyReply,
            ProgressText = "waiting for the cluster's registry to apply the file",
        }.With(_file, _dryRun, _prune, _skipDriverless);
        return RolloutReport.Attach(verb, globals, (s, rollout) => s.CatchInvalidResponse(() => Run(s, rollout)));
    }

    private async Task<int> Run(Session session, RolloutReport rollout)
    {
        var path = session.Get(_file)!;
        var (bytes, unreadable) = await ReadFile(path);
        if (bytes is null)
            return session.ReportError($"cannot read {path}: {unreadable}", FileError.Invalid, ExitCode.Refused);

        var file = await SkipForeignNetworks(session, NetworkFile.Read(bytes, session.Get(_skipDriverless)));
        if (file.Errors.Count > 0)
            return Report(session, path, [.. file.Errors, .. await FindFurtherErrors(session, file)]);
        foreach (var note in file.Notes)
            session.WriteNote(note);
        if (file.Rules.Count == 0)
            return await ApplyNetworks(session, rollout, path, file, session.Get(_dryRun));

        // Add the rules before a network is closed, but only once the networks are known to be valid.
        if (await Send(session, file, isDryRun: true) is NodeCallError(var invalid))
            return Report(session, path, [.. invalid.Select(r => Locate(r, file).Error)]);
        var rules = new PolicyRequest(file.Rules, DryRun: session.Get(_dryRun), Project: file.RuleProject);
        return
            await PolicyCommands.Send(session, rollout, rules, session.Json || session.Template is not null, note =>
                IsResolvedBy(file, note)
            )
                is var code
                    and not ExitCode.Success
            ? code
            : await ApplyNetworks(session, rollout, path, file, session.Get(_dryRun));
    }

    /// <summary>Returns whether a note on a rule is about a network that the file creates or closes.</summary>
    private static bool IsResolvedBy(NetworkFile file, string note) =>
        file.Networks.Any(n =>
            !n.IsExternal
            && (
                note.StartsWith($"network {n.Name} does not exist", StringComparison.Ordinal)
                || (
                    note.StartsWith($"network {n.Name} is open", StringComparison.Ordinal)
                    && n.Definition.Options?.GetValueOrDefault(PolicyOption.Option.Key)
                        is not (null or PolicyOption.Open)
                )
            )
        );

    private async Task<int> ApplyNetworks(
        Session session,
        RolloutReport rollout,
        string path,
        NetworkFile file,
        bool isDryRun
    ) =>
        await Send(session, file, isDryRun) switch
        {
            NodeCallSuccess(var body) => session.CatchInvalidResponse(() => Print(session, rollout, body)),
            NodeCallError(var reasons) => Report(session, path, [.. reasons.Select(r => Locate(r, file).Error)]),
            var unreachable => session.ReportError(unreachable),
        };

    /// <summary>
    /// Leaves out the networks that are not ipvland's, with a note for each. A skipped network that the cluster does
    /// have becomes external, so that a mistyped driver cannot make --prune remove it.
    /// </summary>
    private static async Task<NetworkFile> SkipForeignNetworks(Session session, NetworkFile file)
    {
        var networks = new List<FileNetwork>();
        foreach (var network in file.Networks)
        {
            var isOptional = network.SkipReason is not null || (file.IsCompose && network.IsExternal);
            var isMissing = isOptional && await IsMissing(session, network.Name);
            if (!isMissing)
                networks.Add(isOptional ? network with { IsExternal = true } : network);
            if (isMissing || network.SkipReason is not null)
            {
                var reason = network.SkipReason ?? "it is external and not an ipvland network";
                Note($"skipping network {network.Name}: {reason}.");
            }
            else if (file.IsCompose && network.LacksDriver)
            {
                Note(
                    $"network {network.Name} has no driver, so it is a bridge to Compose but an ipvland network to "
                        + "apply. Set 'driver: ipvland', or pass --skip-driverless."
                );
            }
        }

        if (file is { IsCompose: true, Networks.Count: 0 })
            Note("the file defines no networks.");
        return file with { Networks = networks };

        void Note(string text)
        {
            if (!session.Json)
                session.WriteNote(text);
        }
    }

    /// <summary>Returns whether the node confirms that no network has this name.</summary>
    private static async Task<bool> IsMissing(Session session, string name) =>
        await session.Send(HttpMethod.Get, $"v1/definitions/{Session.Escape(name)}") switch
        {
            NodeCallSuccess(var body) => Session.Read(body, c => c.CreateNetworkRequest).Name != name, // An ID prefix.
            NodeCallError(var reasons) => reasons[0].Code
                is RefusalCodes.NetworkUnknown
                    or RefusalCodes.ReferenceAmbiguous,
            _ => false,
        };

    /// <summary>Reads at most one byte more than the limit, so that an endless stream is refused too.</summary>
    public static async Task<(byte[]? Bytes, string? Error)> ReadFile(string path)
    {
        try
        {
            var buffer = new byte[YamlText.MaxBytes + 1];
            await using var stream = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
            return (buffer[..await stream.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false)], null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var cause =
                Directory.Exists(path) ? "it is a directory. Specify a file."
                : e is FileNotFoundException or DirectoryNotFoundException ? "it does not exist. Check the path."
                : "access failed. Check its permissions.";
            return (null, cause);
        }
    }

    /// <summary>
    /// Validates the values in a file that already has errors. Complete networks are checked by a dry run. Incomplete
    /// ones are checked locally, because the daemon would treat their missing values as changes.
    /// </summary>
    private async Task<IEnumerable<FileError>> FindFurtherErrors(Session session, NetworkFile file)
    {
        if (file.Networks.Count == 0)
            return [];
        var response = await Send(session, file, isDryRun: true);
        var remote = (response is NodeCallError(var reasons) ? reasons : [])
            .Select(r => Locate(r, file))
            .Where(e => e.Network is { IsIncomplete: false })
            .Select(e => e.Error);
        var local = file.Networks.Where(n => !n.IsExternal && (n.IsIncomplete || response is NodeCallUnreachable));
        return [.. remote, .. local.SelectMany(n => n.Validate())];
    }

    private async Task<NodeCallResult> Send(Session session, NetworkFile file, bool isDryRun)
    {
        var byExternal = file.Networks.ToLookup(n => n.IsExternal || n.IsIncomplete);
        var request = new ApplyRequest(
            [.. byExternal[false].Select(n => n.Definition)],
            [.. byExternal[true].Select(n => n.Name)],
            file.Project,
            isDryRun,
            session.Get(_prune)
        );
        var body = JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.ApplyRequest);
        if (RequestLimits.FindExcess(Route, body.Length) is not { } excess)
            return await session.SendWithProgress(HttpMethod.Post, Route, body);
        return new NodeCallError([
            new(
                RefusalCodes.RequestInvalid,
                $"the file's networks are too large with all aliases expanded: {excess}. Split them into several "
                    + "files, each with its own top-level 'name'."
            ),
        ]);
    }

    /// <summary>Finds the network and line of a reason, whose text starts with the network's name.</summary>
    private static (FileNetwork? Network, FileError Error) Locate(ProblemReason reason, NetworkFile file)
    {
        foreach (var network in file.Networks)
        {
            var prefix = $"network {network.Name}: ";
            if (reason.Text.StartsWith(prefix, StringComparison.Ordinal))
                return (network, network.Locate(reason.Code, reason.Text[prefix.Length..]));
        }

        return (null, new(0, reason.Text, reason.Code));
    }

    public static int Report(Session session, string path, IEnumerable<FileError> found)
    {
        var name = path == "-" ? "stdin" : path;
        var errors = found.Distinct().OrderBy(e => e.Line == 0).ThenBy(e => e.Line).ToList();
        foreach (var (line, text, code) in errors.Take(MaxPrintedErrors))
        {
            var location =
                line > 0 ? $"{name}:{line}: "
                : code == FileError.Invalid ? $"{name}: "
                : "";
            session.ReportError(location + text, code, ExitCode.Refused);
        }

        if (errors.Count > MaxPrintedErrors)
        {
            session.ReportError(
                $"{name}: {errors.Count - MaxPrintedErrors} more errors",
                FileError.Invalid,
                ExitCode.Refused
            );
        }
        return ExitCode.Refused;
    }

    private static int Print(Session session, RolloutReport rollout, byte[] body)
    {
        session.Render(body, session.Json, c => c.ApplyReply, ApplyFormatter.Write);
        var reply = Session.Read(body, c => c.ApplyReply);
        if (!reply.DryRun)
            rollout.Add(reply.PendingHosts, [.. reply.Networks.SelectMany(n => n.Changes)]);
        if (session.Json)
            return ExitCode.Success;
        foreach (var warning in reply.Warnings)
            session.WriteNote(warning);
        if (reply is { Kept: > 0, Project: DesiredNetworks.DefaultProject })
        {
            session.WriteNote("--prune removes nothing, because the file names no project. Add a top-level 'name'.");
        }
        else if (reply.Kept > 0)
        {
            session.WriteNote(
                $"--prune keeps {reply.Kept} unlisted {(reply.Kept == 1 ? "network" : "networks")} that apply did not "
                    + $"create for project {reply.Project}. Use 'ipvlanctl network rm' to remove such networks."
            );
        }

        return ExitCode.Success;
    }
}
