using IpvlanActors.Runtime.Load;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Limits the number of concurrent commands across all APIs.</summary>
internal sealed class CommandAdmission
{
    /// <summary>The limit is high because most commands only wait for the registry or the kernel.</summary>
    private const int AtOnce = 250;

    private const int Waiting = 1000;

    private readonly ConcurrencyLimit _networks = new(
        "commands about networks",
        AtOnce,
        Waiting,
        ConcurrencyLimit.MostForCommands
    );

    private readonly ConcurrencyLimit _endpoints = new(
        "commands about endpoints",
        AtOnce,
        Waiting,
        ConcurrencyLimit.MostForCommands
    );

    /// <summary>Removals free resources, so they neither wait behind other commands nor need free memory.</summary>
    private readonly ConcurrencyLimit _removals = new("removals", AtOnce, Waiting, most: 1);

    /// <param name="gone">Cancelled when the client disconnects. A queued command is then not started.</param>
    public async Task<object> Run(INodeCommand command, Func<Task<object>> handle, CancellationToken gone)
    {
        if (LimitOf(command) is not { } limit)
            return await handle();
        if (await limit.Enter(gone) is { } busy)
            return new Refused(busy);
        try
        {
            return await handle();
        }
        finally
        {
            limit.Leave();
        }
    }

    /// <summary>Returns the command's limit, or null for commands that operators need during an outage.</summary>
    private ConcurrencyLimit? LimitOf(INodeCommand command) =>
        command switch
        {
            ForgetHostCommand or LeaveClusterCommand or ChangeAccessCommand => null,
            FormClusterCommand or PromoteHostCommand or MergeClusterCommand => null,
            CreateNetworkCommand or BindNetworkCommand or ChooseSubnetCommand => _networks,
            RemoveNetworkCommand or UnbindNetworkCommand or LeaveEndpointCommand or RemoveEndpointCommand => _removals,
            ForgetEndpointCommand or ReleaseReservationCommand => _removals,
            _ => _endpoints,
        };
}
