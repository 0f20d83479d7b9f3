using IpvlanActors.Domain.Recovery;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>Describes two clusters that have met and are not merged yet.</summary>
internal static class MergeConflictFactory
{
    private const int MaxListed = 5;

    /// <param name="check">The state of both clusters, or null if the other cluster has not sent its state.</param>
    /// <param name="refusals">Why the automatic merge was refused. Empty if none was attempted.</param>
    public static Conflict NotMerged(
        NodeContext node,
        string address,
        MergeCheck? check,
        ImmutableArray<Prefix> shared,
        ImmutableArray<Refusal> refusals
    )
    {
        var other = check?.Target[0].Catalogue.HostName(check.Other.Host) ?? "the host";
        var reverse = check is { Own.IsMember: true } ? ", or 'ipvlanctl cluster merge' there to join this one" : "";
        var reasons = string.Join(' ', refusals.Take(MaxListed).Select(r => r.Text));
        return Create(
            shared,
            $"{node.HostName} and {other} at {address} are in different clusters",
            refusals.IsEmpty
                ? $"Run 'ipvlanctl cluster merge {address}' here to join that cluster{reverse}. Add '--dry-run' "
                    + "for a preview. To keep them apart, correct ipvland.cluster.seeds."
                : $"The merge is blocked: {reasons} Run 'ipvlanctl cluster merge --dry-run' to check again."
        );
    }

    public static Conflict InProgress(NodeContext node, StartMerge merge) =>
        Create(
            merge.Shared,
            $"{node.HostName} and the cluster at {merge.Check.Address} are still merging",
            "Retry shortly. If this persists, run 'ipvlanctl status' on both hosts."
        );

    private static Conflict Create(ImmutableArray<Prefix> shared, string text, string advice)
    {
        var more = shared.Length > MaxListed ? $" and {shared.Length - MaxListed} more" : "";
        var subnets = shared.IsEmpty ? "" : $", and both use {string.Join(", ", shared.Take(MaxListed))}{more}";
        return new(ConflictKind.Cluster, default, shared, [], $"{text}{subnets}.", advice);
    }
}
