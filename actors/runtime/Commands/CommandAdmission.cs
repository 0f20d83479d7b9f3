using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Limits the number of concurrent commands across all APIs.</summary>
internal sealed class CommandAdmission
{
    /// <summary>The limit is high because most commands only wait for the registry or the kernel.</summary>
    private const int MaxConcurrent = 250;

    private const int MaxQueued = 1000;

    private readonly ConcurrencyLimit _networks = new(
        "commands about networks",
        MaxConcurrent,
        MaxQueued,
        ConcurrencyLimit.CommandMemoryThreshold
    );

    private readonly ConcurrencyLimit _endpoints = new(
        "commands about endpoints",
        MaxConcurrent,
        MaxQueued,
        ConcurrencyLimit.CommandMemoryThreshold
    );

    /// <summary>Removals free resources, so they neither wait behind other commands nor need free memory.</summary>
    private readonly ConcurrencyLimit _removals = new("removals", MaxConcurrent, MaxQueued, maxMemoryFraction: 1);

    /// <summary>Each trace sends probes and occupies a thread for seconds.</summary>
    private readonly ConcurrencyLimit _traces = new("traces", 4, 16, ConcurrencyLimit.CommandMemoryThreshold);

    /// <param name="cancellationToken">
    /// Cancelled when the client disconnects. A queued command is then not started.
    /// </param>
    public async Task<Result> Run(INodeCommand command, Func<Task<Result>> handle, CancellationToken cancellationToken)
    {
        if (GetLimit(command) is not { } limit)
            return await handle();
        if (await limit.Enter(cancellationToken) is { } busy)
            return Result.From(busy);
        try
        {
            return await handle();
        }
        finally
        {
            limit.Release();
        }
    }

    /// <summary>
    /// Returns the command's concurrency limit. Commands that operators need during an outage are unlimited (null).
    /// </summary>
    private ConcurrencyLimit? GetLimit(INodeCommand command) =>
        command switch
        {
            ForgetHostCommand or LeaveClusterCommand or ChangeAccessCommand or EnrolmentCommand => null,
            FormClusterCommand or PromoteHostCommand or MergeClusterCommand => null,
            CreateNetworkCommand or UpdateNetworkCommand or BindNetworkCommand or ChooseSubnetCommand => _networks,
            ApplyNetworksCommand => _networks,
            RemoveNetworkCommand or UnbindNetworkCommand or LeaveEndpointCommand or RemoveEndpointCommand => _removals,
            ForgetEndpointCommand or ReleaseReservationCommand => _removals,
            TraceCommand => _traces,
            _ => _endpoints,
        };
}
