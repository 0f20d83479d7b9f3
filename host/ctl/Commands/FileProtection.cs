using System.Text.Json;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Ctl.Commands;

/// <summary>
/// The protection that a file of rules adds to an existing network. Compose may keep a network when its options are
/// edited, and Podman drops them, so <c>policy apply</c> can be the only command that sees them.
/// </summary>
/// <param name="IsOwner">Whether the file defines this network, and not just one of the same name.</param>
internal sealed record FileProtection(string Network, ProtectionGap Gap, bool IsOwner)
{
    public static async Task<List<FileProtection>> Find(Session session, NetworkFile file)
    {
        var found = new List<FileProtection>();
        foreach (var network in file.Networks.Where(n => n is { SkipReason: null, Definition.Options.Count: > 0 }))
        {
            // Compose prefixes a network that has no 'name' with its project.
            var isPrefixed = file.IsCompose && !network.HasName;
            await Add(network, network.Name, isMeant: !isPrefixed);
            if (isPrefixed && file.Project is { } project)
                await Add(network, $"{project}_{network.Name}", isMeant: true);
        }

        return found;

        async Task Add(FileNetwork network, string name, bool isMeant)
        {
            if (
                await GetSpec(session, name) is { } spec
                && ProtectionGap.Find(FileNetwork.ToRequest(network.Definition).Options, spec) is { } gap
            )
            {
                var owner = spec.Labels.GetValueOrDefault(DesiredNetworks.ProjectLabel)
                    ?? DockerOrigin.GetProject(spec);
                found.Add(new(name, gap, isMeant && (owner is null || file.Project is null || owner == file.Project)));
            }
        }
    }

    /// <summary>Updates the network, or only notes the gap if the network may be another project's.</summary>
    public async Task<int> Apply(Session session, RolloutReport rollout, bool isDryRun)
    {
        var options = string.Join(", ", Gap.Missing.Select(o => $"{o.Key}={o.Value}"));
        if (!IsOwner)
            return Note($"{Gap.Description}, although the file asks for it. {Gap.Advice}");
        if (isDryRun)
            return Note($"would set {options} on network {Network}");
        var request = new UpdateNetworkRequest { Options = Gap.Missing };
        return await session.SendAndHandle(
            HttpMethod.Patch,
            $"v1/networks/{Session.Escape(Network)}",
            JsonSerializer.SerializeToUtf8Bytes(request, ContractJson.Default.UpdateNetworkRequest),
            body =>
            {
                var update = Session.Read(body, c => c.NetworkUpdateResult);
                rollout.Add(update.PendingHosts, update.Changes);
                return Note($"set {options} on network {Network}, as the file specifies");
            }
        );

        int Note(string text)
        {
            if (!session.Json)
                session.WriteNote(text);
            return ExitCode.Success;
        }
    }

    private static async Task<NetworkSpec?> GetSpec(Session session, string name) =>
        await session.Send(HttpMethod.Get, $"v1/definitions/{Session.Escape(name)}") is NodeCallSuccess(var body)
        && Session.Read(body, c => c.CreateNetworkRequest) is var definition
        && definition.Name == name // Otherwise the name has matched the start of an ID.
            ? NetworkSpecReader.Read(FileNetwork.ToRequest(definition)).Spec
            : null;
}
