namespace IpvlanActors.Domain.Reconciling;

/// <summary>The desired kernel objects of one feature, apart from its routes.</summary>
public interface IDesiredFeature
{
    /// <param name="available">The links that exist or are about to be created.</param>
    FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available);
}

/// <summary>A feature's operations, by their place in a <see cref="KernelDelta"/>.</summary>
public sealed record FeatureOps
{
    public ImmutableArray<KernelOp> BeforeParents { get; init; } = [];

    public ImmutableArray<KernelOp> BeforeRoutes { get; init; } = [];

    public ImmutableArray<KernelOp> AfterSlaves { get; init; } = [];
}
