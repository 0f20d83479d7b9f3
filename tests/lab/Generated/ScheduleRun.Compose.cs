using System.Net;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Generated.Hosts;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Plan;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// Two Compose projects in one shared network. The project "blog" also has a bridge, in which its own "db" runs.
internal sealed partial class ScheduleRun
{
    private const string Shared = "shared";

    /// <summary>Edited options are refused while other hosts use the network, and after it has been updated.</summary>
    private static readonly string[] RefusalsOfEditedOptions = ["shares network", "kept because it has been updated"];

    private string _editedOptions = "";
    private string? _sharedId;
    private (string Project, string Options) _sharedOrigin = ("", "");

    private async Task<string> Compose(FaultyHost host, Act act, int number)
    {
        if (host.Lab.Docker is null || !_conditions.MustWork(host) || _model.Containers.Count >= MaxContainers)
            return Skipped;
        var (project, services) =
            act == Act.Up && number % 3 == 0 ? ("blog", "web db") : ("shop", NameModel.Aliases[number / 3 % 2]);
        if (act == Act.Redeploy)
        {
            _editedOptions = number % 2 == 1 ? ", address_probe: \"off\"" : _editedOptions;
            await Down();
        }

        var options = WouldSplit(host, project) ? _sharedOrigin.Options : _editedOptions;
        var result = await RunCompose(
            host,
            project,
            options,
            act == Act.RunOnce ? $"run -d --name job{++_lastName} {services}" : $"up -d --no-recreate {services}"
        );
        if (Array.Exists(RefusalsOfEditedOptions, text => result.Err.Contains(text, StringComparison.Ordinal)))
            await Down(); // Otherwise status would report the unusable Docker network.
        else
            RequireSuccess(host, result);
        await ReadDocker(host, (project, options));
        return $"{project} {services}: {result.ExitCode} "
            + (result.ExitCode == 0 ? "" : result.Err.ReplaceLineEndings(" "));

        async Task Down()
        {
            _model.Containers.FindAll(c => (c.Host, c.Project) == (host.Name, project)).ForEach(EndContainer);
            RequireSuccess(host, await RunCompose(host, project, _editedOptions, "down --remove-orphans"));
        }
    }

    /// <summary>Compose does not retry, so it must succeed only in an undisturbed round.</summary>
    private void RequireSuccess(FaultyHost host, ShellResult result)
    {
        if (result.ExitCode != 0 && IsUndisturbed && !_mayHaveLostChanges)
            Report(new("refused", $"Compose on {host.Name} failed at {Describe(result)}"));
    }

    /// <summary>
    /// Returns whether other options could give the project a separate network, as the manual describes for unrelated
    /// projects. The model has no such networks.
    /// </summary>
    private bool WouldSplit(FaultyHost host, string project)
    {
        var users = _model.Containers.FindAll(c => c.Addresses.Exists(a => a.Network == Shared));
        return _sharedId is not null
            && !users.Exists(c => c.Project == project && c.Host != host.Name)
            && (users.Count > 0 || project != _sharedOrigin.Project);
    }

    private async Task<ShellResult> RunCompose(FaultyHost host, string project, string options, string arguments)
    {
        const string Service = "image: alpine, command: sleep 1d, stop_signal: KILL";
        const string Labels = $"labels: [{DiscoveryLabel}=true]";
        var (file, driver) = ($"{host.Daemon.Data}.{project}.yaml", _cluster.GetDriver(host.Lab));
        await File.WriteAllTextAsync(
            file,
            $$"""
            services:
              web: { {{Service}}, {{Labels}}, networks: [{{(project == "blog" ? "default, " : "")}}{{Shared}}] }
              db: { {{Service}}, networks: [{{(project == "blog" ? "default" : Shared)}}] }
            networks:
              {{Shared}}:
                name: {{Shared}}
                driver: {{driver}}
                ipam: { driver: {{driver}} }
                driver_opts: { parent: eth0, nat: "on", discovery: "on"{{options}} }
            """
        );
        string[] command =
        [
            "-H",
            $"unix://{host.Lab.Docker!.Socket}",
            "-p",
            project,
            "-f",
            file,
            .. arguments.Split(' '),
        ];
        return await Shell.Run(Dockerd.Compose, command, seconds: 60);
    }

    /// <summary>
    /// Adds the containers that Docker has started. A network that Compose has re-created has the file's options.
    /// </summary>
    private async Task ReadDocker(FaultyHost host, (string Project, string Options) file)
    {
        var id = (await host.Ctl.Networks()).FirstOrDefault(n => n.Name == Shared)?.Id;
        if (id != _sharedId)
        {
            _sharedOrigin = file;
            _model.Networks.RemoveAll(n => n.Name == Shared);
            if ((_sharedId = id) is not null)
            {
                _model.Networks.Insert(
                    0,
                    new(
                        Shared,
                        0,
                        new()
                        {
                            ["parent"] = "eth0",
                            ["nat"] = "on",
                            ["discovery"] = "on",
                        }
                    )
                );
            }
        }

        foreach (var container in (await host.Lab.Docker!.Get("/containers/json"))!.AsArray())
        {
            var name = $"{container!["Names"]![0]}"[1..];
            if (_model.Containers.Exists(c => (c.Host, c.Name) == (host.Name, name)))
                continue;
            var party = new Party(name, host.Name, $"/proc/{await host.Lab.Docker.GetPid(name)}/ns/net")
            {
                Project = $"{container["Labels"]!["com.docker.compose.project"]}",
                IsLabelled = container["Labels"]![DiscoveryLabel] is not null,
                Alias = name.StartsWith("job", StringComparison.Ordinal)
                    ? ""
                    : $"{container["Labels"]!["com.docker.compose.service"]}",
            };
            foreach (var (network, settings) in container["NetworkSettings"]!["Networks"]!.AsObject())
            {
                party.Addresses.Add(
                    (network == Shared ? Shared : NameModel.Bridge, IPAddress.Parse($"{settings!["IPAddress"]}"))
                );
            }

            AddContainer(party);
        }
    }
}
