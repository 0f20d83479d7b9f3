using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// The fault injection points for tests. Release builds always use the defaults, because only <c>host/build
/// --faults</c> compiles the replacements in <c>tests/faults</c>.
/// </summary>
internal sealed partial record NodeParts
{
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Wraps the node's kernel interface.</summary>
    public Func<IKernel, IKernel> Kernel { get; init; } = static kernel => kernel;

    /// <summary>Wraps the tables that enforce network policy.</summary>
    public Func<IFilterTables, IFilterTables> Filters { get; init; } = static tables => tables;

    public Func<HostState, ClusterReadModel, RegistrationReadModel, Refusal?> Fence { get; init; } =
        Runtime.State.Fence.Evaluate;

    public BlockEvaluator CheckBlocks { get; init; } = BlockCheck.GetCommands;

    public Func<TwinStatus, TwinStatus, bool, bool> IsCopy { get; init; } = CopyRules.IsCopy;

    /// <inheritdoc cref="NodeContext.CrashPoint"/>
    public Action<string> CrashPoint { get; init; } = static _ => { };

    public static NodeParts Create(ILoggingAdapter log)
    {
        var parts = new NodeParts();
        Replace(ref parts, log);
        return parts;
    }

    static partial void Replace(ref NodeParts parts, ILoggingAdapter log);
}
