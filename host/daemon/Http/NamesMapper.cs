using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Daemon.Http;

/// <summary>Maps a container's names to and from the contract types.</summary>
internal static class NamesMapper
{
    public static ContainerNames Map(EndpointNames names) =>
        new()
        {
            Runtime = names.Runtime,
            Container = names.Container,
            ContainerId = names.ContainerId,
            Network = names.Network,
            Aliases = names.Aliases,
            Service = names.Service,
            Project = names.Project,
            Pod = names.Pod,
            Namespace = names.Namespace,
        };

    public static EndpointNames Read(RequestedNames? names) =>
        names is null
            ? EndpointNames.None
            : new()
            {
                Runtime = names.Runtime ?? "",
                Container = names.Container ?? "",
                ContainerId = names.ContainerId ?? "",
                Network = names.Network ?? "",
                Aliases = NetworkApi.ValidateList(names.Aliases ?? [], "names.aliases"),
                Service = names.Service ?? "",
                Project = names.Project ?? "",
                Pod = names.Pod ?? "",
                Namespace = names.Namespace ?? "",
            };
}
