namespace IpvlanActors.Daemon.Http;

/// <summary>Reads the container's names in a request.</summary>
internal static class NamesMapper
{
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
                Labels = NetworkApi.ValidateList(names.Labels ?? [], "names.labels"),
                HostName = string.IsNullOrEmpty(names.HostName) ? null : names.HostName,
                Service = names.Service ?? "",
                Project = names.Project ?? "",
                Pod = names.Pod ?? "",
                PodUid = string.IsNullOrEmpty(names.PodUid) ? null : names.PodUid,
                Namespace = names.Namespace ?? "",
            };
}
