using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Reports that a runtime which does not announce removals, such as Podman, uses an existing network. If Docker would
/// remove that network with its last Docker network, the user is recorded, which keeps it. Idempotent.
/// </summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
public sealed record AddNetworkUserCommand(string Network, string User) : ClientCommand<Done>(CommandQueue.Networks)
{
    protected override Result<string>? GetTargetNetwork(IClusterModels models) => ResolveNetwork(Network, models);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network), ("user", User));

    public override async Task<Result<Done>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is not null)
            return notFound;
        if (context.Models.GetNewestSpec(id) is not { } spec || NetworkUsers.Contains(spec, User))
            return Done.Instance;
        var isRemovable =
            DockerOrigin.IsRemovedByDocker(spec)
            || context.Models.View.Current.Networks.GetValueOrDefault(id)?.Binding is { IsMaker: true };
        return isRemovable && await context.SharedNetworks.AddUser(id, User) is { } refusal
            ? refusal with
            {
                Text =
                    $"Docker may remove network {spec.Name} while it has no containers. To keep it, run 'ipvlanctl "
                    + $"network update --label {NetworkUsers.GetLabel(User)}={context.Node.HostName} {spec.Name}' "
                    + $"later. Cause: {refusal.Text}",
            }
            : Done.Instance;
    }
}
