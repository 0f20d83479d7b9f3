using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// Compares the networks in a file of rules with the cluster's. Compose may keep an existing network when its options
/// are edited, so <c>policy apply</c> can be the only command that sees them.
/// </summary>
internal static class FileProtectionCheck
{
    /// <summary>Notes each network that is less protected than the file specifies.</summary>
    public static async Task Run(Session session, byte[] bytes)
    {
        var file = NetworkFile.Read(bytes);
        foreach (var network in file.Networks.Where(n => n is { SkipReason: null, Definition.Options.Count: > 0 }))
        {
            // Compose prefixes a network that has no 'name' with its project.
            foreach (
                var name in file.Project is { } project
                    ? [network.Name, $"{project}_{network.Name}"]
                    : new[] { network.Name }
            )
            {
                if (
                    await GetSpec(session, name) is { } spec
                    && ProtectionGap.Find(FileNetwork.ToRequest(network.Definition).Options, spec) is { } gap
                )
                {
                    session.WriteNote($"{gap.Description}, although the file asks for it. {gap.Advice}");
                }
            }
        }
    }

    private static async Task<NetworkSpec?> GetSpec(Session session, string name) =>
        await session.Send(HttpMethod.Get, $"v1/definitions/{Session.Escape(name)}") is NodeCallSuccess(var body)
        && Session.Read(body, c => c.CreateNetworkRequest) is var definition
        && definition.Name == name // Otherwise the name has matched the start of an ID.
            ? NetworkSpecReader.Read(FileNetwork.ToRequest(definition)).Spec
            : null;
}
