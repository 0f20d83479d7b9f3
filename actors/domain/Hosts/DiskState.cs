using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Domain.Hosts;

/// <summary>The state of the disk that holds a host's journal. Hosts exchange these values.</summary>
public enum DiskState : byte
{
    Normal = 0,
    Slow = 1,
    Hung = 2,

    /// <summary>Writes fail, for example because the disk is full.</summary>
    Unwritable = 3,
}

/// <summary>Encodes the item in which a host's endpoint feed reports its disk. A normal disk has no item.</summary>
public static class DiskItem
{
    private static readonly Octets Key = Octets.Wrap([.. "disk"u8]);

    public static FeedChange ToFeedChange(DiskState state) =>
        new(Key, state == DiskState.Normal ? null : Octets.Wrap([(byte)state]));

    /// <summary>Reads a host's state from its feed. An unknown value counts as normal.</summary>
    public static DiskState Read(Feed feed) =>
        feed.Content.Find(Key) is { Span: [<= (byte)DiskState.Unwritable and var state, ..] }
            ? (DiskState)state
            : DiskState.Normal;
}
