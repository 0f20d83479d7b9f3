using System.Text.Json.Nodes;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>Reads a container's names from the output of <c>docker inspect</c>.</summary>
internal static class DockerContainer
{
    private const string ServiceLabel = "com.docker.compose.service";
    private const string ProjectLabel = "com.docker.compose.project";

    /// <summary>Returns the names for each of the container's endpoints, by Docker's endpoint ID.</summary>
    public static IEnumerable<(string Endpoint, EndpointNames Names)> ReadNames(JsonNode container)
    {
        var name = GetString(container["Name"]).TrimStart('/');
        var id = string.Concat(GetString(container["Id"]).Take(EndpointNames.ShortIdLength));
        var labels = container["Config"]?["Labels"];
        foreach (var (network, settings) in container["NetworkSettings"]?["Networks"]?.AsObject() ?? [])
        {
            if (GetString(settings?["EndpointID"]) is not { Length: > 0 } endpoint)
                continue;
            var aliases = (settings!["Aliases"]?.AsArray() ?? []).Select(GetString);
            yield return (
                endpoint,
                new()
                {
                    Runtime = EndpointNames.Docker,
                    Container = NameSyntax.KeepIfValid(name),
                    ContainerId = NameSyntax.KeepIfValid(id),
                    Network = NameSyntax.KeepIfValid(network),
                    Aliases = [.. NameSyntax.SelectAliases(aliases, name, id)],
                    Service = NameSyntax.KeepIfValid(GetString(labels?[ServiceLabel])),
                    Project = NameSyntax.KeepIfValid(GetString(labels?[ProjectLabel])),
                }
            );
        }
    }

    private static string GetString(JsonNode? node) => node?.GetValue<string>() ?? "";
}
