using System.Diagnostics;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Commands;
using IpvlanActors.Ctl.Yaml;

namespace IpvlanActors.Ctl.Compose;

/// <summary>One run of <c>ipvlanctl compose</c>. See the section on Compose in README.md.</summary>
/// <param name="folder">A private directory for the generated files, which can contain secrets.</param>
internal sealed class ComposeRun(Session session, ComposeEngine engine, ComposeArguments arguments, string folder)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The flags that the generated files replace.</summary>
    private static readonly string[] ProjectFlags =
    [
        "-f",
        "--file",
        "-p",
        "--project-name",
        "--project-directory",
        "--profile",
    ];

    /// <summary>The flags of <c>up</c> that also apply to the services that are started early.</summary>
    private static readonly string[] EarlyFlags =
        "--build --no-build --pull --quiet-pull --no-recreate --no-deps --scale -t --timeout".Split(' ');

    private readonly RolloutReport _rollout = new();
    private string _config = "";
    private string[] _compose = [];
    private List<(string Service, bool IsOneOff)>? _containers;
    private ServicePlacement _placement = null!;
    private ProjectNetworks _networks = null!;
    private StartOrder _order = null!;

    private ComposeProject Project => _placement.Project;

    private Placeholders Placeholders => new(engine, Project.Name, folder);

    private bool HasDependencies => !arguments.Has("--no-deps");

    public async Task<int> Run()
    {
        await Load();
        if (arguments.Command is "up" or "create" or "run" or "start" or "scale" or "watch" or "config")
            ComposeException.ThrowIfAny(_placement.Errors);
        if (
            (arguments.RunsProgram || arguments.Command == "scale")
            && arguments.Services.FirstOrDefault(_placement.IsElsewhere) is { } remote
        )
        {
            throw ComposeException.Refuse(
                $"service {remote} runs on {_placement.Describe(remote)}. Run the command there."
            );
        }

        if (arguments.Command is not ("up" or "create" or "ps"))
        {
            foreach (var name in arguments.Services.Where(_placement.IsElsewhere))
                session.WriteNote($"service {name} runs on {_placement.Describe(name)}");
        }

        var code = arguments.Command switch
        {
            "up" or "create" or "run" or "scale" or "watch" => await Start(),
            "down" => await Down(),
            "ps" when arguments.Rest.TrueForAll(w => w.Flag is null) => await List(),
            _ => await PassOn(arguments.Rest),
        };
        var pending = _rollout.Write(session, requiresAll: false);
        return code == ExitCode.Success ? pending : code;
    }

    /// <summary>Lets Compose resolve the user's files, and writes the two files that all later calls use.</summary>
    private async Task Load()
    {
        string[] compose = ["compose", .. ComposeArguments.ToWords(arguments.Options)];
        var project = ComposeProject.Read(_config = await engine.Read([.. compose, "config"]));

        // Compose starts several times slower than the engine, so it lists the inactive services only if one matters.
        _containers = await ListContainers(project.Name);
        var all =
            _containers is not null && project.IsComplete(_containers.Select(c => c.Service).Concat(arguments.Services))
                ? []
                : ComposeEngine.SplitLines(await engine.TryRead([.. compose, "--profile=*", "config", "--services"]));
        if (arguments.Services.Intersect(all).Except(project.Services.Keys).ToList() is [_, ..] activated)
        {
            project = ComposeProject.Read(
                _config = await engine.Read([.. compose, "config", .. project.Services.Keys, .. activated])
            );
        }

        var self = (await Get("v1/status", c => c.NodeStatus)).Host;
        var hosts = await Get("v1/directory/hosts", c => c.IReadOnlyListDirectoryHost);
        _placement = new(project, self, [.. hosts.Select(h => h.Name).Append(self).Distinct()], engine.IsPodman);
        _networks = new(session, engine, _placement);
        _order = new(_placement, await _networks.FindShared());

        var (resolved, changes) = (Path.Combine(folder, "compose.yaml"), Path.Combine(folder, "ipvland.yaml"));
        await File.WriteAllTextAsync(resolved, _config);
        await File.WriteAllTextAsync(changes, ComposeOverride.Write(_placement, all.Except(project.Services.Keys)));
        var globals = arguments with { Rest = [] };
        var directory = globals.GetValues("--project-directory").LastOrDefault()
            ?? Path.GetDirectoryName(
                Path.GetFullPath(globals.GetValues("-f", "--file").FirstOrDefault("compose.yaml"))
            );
        var kept = ComposeArguments.ToWords(arguments.Options.Where(w => !ProjectFlags.Contains(w.Flag)));
        _compose =
        [
            "compose",
            .. kept,
            "-p",
            project.Name,
            "--project-directory",
            directory!,
            "-f",
            resolved,
            "-f",
            changes,
        ];
        engine.Variables["COMPOSE_PROFILES"] = "";
    }

    /// <summary>Lists the project's containers on this host, or returns null if the engine does not respond.</summary>
    private async Task<List<(string Service, bool IsOneOff)>?> ListContainers(string project)
    {
        var text = await engine.TryRead(
            "ps",
            "--all",
            $"--filter=label=com.docker.compose.project={project}",
            $"--format={FormatLabel("service")} {FormatLabel("oneoff")}"
        );
        return text is null
            ? null
            : [.. ComposeEngine.SplitLines(text).Select(line => line.Split(' ')).Select(w => (w[0], w[^1] != "False"))];

        string FormatLabel(string key) =>
            $"{{{{{(engine.IsPodman ? "index .Labels" : ".Label")} \"com.docker.compose.{key}\"}}}}";
    }

    private async Task<int> Start()
    {
        List<string> named = [.. arguments.Services];
        ComposeException.ThrowIfAny([
            .. named.Except(Project.Services.Keys).Select(name => $"the project has no service '{name}'."),
            .. _order.Errors,
            .. await _networks.Check(arguments),
            .. await FindOtherHosts(),
        ]);
        await ApplyDefinitions();
        await _networks.Connect();
        _placement.SplitVolumes.ToList().ForEach(session.WriteNote);
        if (arguments.Command == "run")
            await Wait(named);
        if (arguments.Command is "run" or "scale" or "watch")
            return await PassOn(arguments.Rest);

        await RemoveMoved();
        await Placeholders.Set(Project.Services.Values.Where(s => _placement.IsElsewhere(s.Name)));
        var selected =
            named.Count == 0 ? Project.Services.Keys
            : HasDependencies ? Project.WithDependencies(named)
            : named.AsEnumerable();
        List<string> local = [.. selected.Where(name => !_placement.IsElsewhere(name))];
        if (local.Count == 0)
        {
            session.WriteNote($"none of these services runs on {_placement.Self}");
            return ExitCode.Success;
        }

        if (arguments.Command == "up" && !arguments.Has("--no-start"))
            await Wait(local);
        var flags = arguments.Rest.Where(w => w.Flag is not null);
        return await PassOn(named.Count == 0 ? flags : [.. flags, new(null, null, [.. local])]);
    }

    private async Task<int> Down()
    {
        if (arguments.Services.Any())
            return await PassOn(arguments.Rest);
        await RemoveMoved();
        ComposeException.ThrowIfFailed(await PassOn(arguments.Rest));
        await Placeholders.Set([]);
        await _networks.Release();
        return ExitCode.Success;
    }

    private async Task<int> List()
    {
        if (session.Json)
            throw ComposeException.Refuse("for JSON, use 'ipvlanctl endpoint ls --all-hosts --format json'.");
        ComposeListing.Build(_placement, _order, await GetRunning(), [.. arguments.Services]).Write(session.Page);
        return await EndpointFormatter.WriteHostNotes(session);
    }

    private Task<int> PassOn(IEnumerable<ComposeWord> rest) =>
        engine.Run([.. _compose, arguments.Command!, .. ComposeArguments.ToWords(rest)]);

    private async Task<IEnumerable<string>> FindOtherHosts() =>
        !_placement.IsExplicit && (await GetRunning()).Find(e => e.Host != _placement.Self) is { } other
            ?
            [
                $"project {Project.Name} already runs on {other.Host}. Add x-hosts to place each service, or "
                    + "choose another project name with -p.",
            ]
            : [];

    /// <summary>Adds the rules before a network is closed, but only once the networks are known to be valid.</summary>
    private async Task ApplyDefinitions()
    {
        var (bytes, errors) = (Encoding.UTF8.GetBytes(_config), new List<FileError>());
        var document = ComposeDocument.Read(bytes, errors, readsOnlyRules: true);
        ComposeException.ThrowIfAny(errors.ConvertAll(e => $"x-allow: {e.Text}"));
        if (document!.Rules is { } rules)
        {
            document.Notes.ToList().ForEach(session.WriteNote);
            ComposeException.ThrowIfAny(await _networks.CheckRules(rules));
            await _networks.Apply(_rollout, isDryRun: true);
            var request = new PolicyRequest(rules, Prune: document.Project is not null, Project: document.Project);
            ComposeException.ThrowIfFailed(
                await PolicyCommands.Send(session, _rollout, request, isQuiet: true, note =>
                    Project.Networks.Exists(n =>
                        !n.IsExternal && note.StartsWith($"network {n.Name} ", StringComparison.Ordinal)
                    )
                )
            );
        }

        await _networks.Apply(_rollout, isDryRun: false);
        foreach (var gap in await FileProtection.Find(session, NetworkFile.Read(bytes, skipsDriverless: true)))
            ComposeException.ThrowIfFailed(await gap.Apply(session, _rollout, isDryRun: false));
    }

    /// <summary>Removes the containers of services that now run elsewhere, and names the data they leave.</summary>
    private async Task RemoveMoved()
    {
        const string Mounts = "{{range .Mounts}}{{if .RW}}{{println (or .Name .Source)}}{{end}}{{end}}";
        var present = (_containers ?? []).Where(c => !c.IsOneOff).Select(c => c.Service);
        foreach (var name in present.Distinct().Where(_placement.IsElsewhere))
        {
            var containers = ComposeEngine.SplitLines(await engine.Read([.. _compose, "ps", "--all", "--quiet", name]));
            var data = ComposeEngine.SplitLines(
                await engine.Read(["container", "inspect", $"--format={Mounts}", .. containers])
            );
            ComposeException.ThrowIfFailed(await engine.Run([.. _compose, "rm", "--stop", "--force", name]));
            if (data.Length > 0)
                session.WriteNote($"service {name} leaves its data on this host: {string.Join(", ", data.Distinct())}");
        }
    }

    /// <summary>
    /// Waits until the services may start. Starts those that other hosts wait for early, because two hosts can
    /// depend on each other.
    /// </summary>
    private async Task Wait(List<string> services)
    {
        var (started, shown, clock) = (new HashSet<string>(), new HashSet<Obstacle>(), Stopwatch.StartNew());
        var limit = int.TryParse(arguments.GetValues("--wait-timeout").LastOrDefault(), out var seconds) ? seconds : 0;
        while (true)
        {
            var running = await GetRunning();
            var found = services.ToDictionary(s => s, s => _order.FindObstacles(s, running, HasDependencies).ToList());
            List<Obstacle> obstacles = [.. found.Values.SelectMany(list => list)];
            if (obstacles.Count == 0)
                return;
            if (
                services.Where(s => found[s].Count == 0 && _order.IsAwaited(s) && started.Add(s)).ToList()
                is [_, ..] early
            )
            {
                var flags = ComposeArguments.ToWords(arguments.Rest.Where(w => EarlyFlags.Contains(w.Flag)));
                ComposeException.ThrowIfFailed(await engine.Run([.. _compose, "up", "--detach", .. flags, .. early]));
            }

            ComposeException.ThrowIfAny([.. obstacles.Where(o => o.IsFailure).Select(o => o.Text)]);
            if (limit > 0 && clock.Elapsed.TotalSeconds > limit)
                throw ComposeException.Refuse(obstacles.Select(o => $"timed out after {limit} s while {o.Text}."));
            obstacles.Where(shown.Add).ToList().ForEach(obstacle => session.WriteNote(obstacle.Text));
            await Task.Delay(PollInterval);
        }
    }

    /// <summary>Lists the project's containers on all hosts. A daemon of 1.2 ignores the query's filter.</summary>
    private async Task<List<EndpointSummary>> GetRunning()
    {
        var path = $"v1/directory/endpoints?project={Session.Escape(Project.Name)}";
        var endpoints = await Get(path, c => c.IReadOnlyListEndpointSummary);
        return [.. endpoints.Where(e => e.Names.Project == Project.Name && e.State != "detached")];
    }

    private async Task<T> Get<T>(string path, Func<ContractJson, JsonTypeInfo<T>> type) =>
        Session.Read(ComposeException.GetBody(await session.Send(HttpMethod.Get, path)), type);
}
