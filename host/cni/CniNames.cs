using IpvlanActors.Api;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Cni;

/// <summary>Reads a container's names from a CNI invocation. Kubernetes runtimes pass the pod in CNI_ARGS.</summary>
internal static class CniNames
{
    private const int ShortIdLength = 12;

    public static RequestedNames Read(CniInvocation call)
    {
        var pod = FindArgument(call.Args, "K8S_POD_NAME=");
        return new()
        {
            Runtime = pod.Length > 0 ? "kubernetes" : "cni",
            ContainerId =
                call.ContainerId.Length > ShortIdLength && call.ContainerId.All(char.IsAsciiHexDigitLower)
                    ? call.ContainerId[..ShortIdLength]
                    : NameSyntax.KeepIfValid(call.ContainerId),
            Pod = pod,
            PodUid = FindArgument(call.Args, "K8S_POD_UID=") is { Length: > 0 } uid ? uid : null,
            Namespace = FindArgument(call.Args, "K8S_POD_NAMESPACE="),
        };
    }

    private static string FindArgument(string args, string prefix) =>
        NameSyntax.KeepIfValid(
            Array.Find(args.Split(';'), a => a.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..]
        );
}
