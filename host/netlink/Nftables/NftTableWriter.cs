using IpvlanActors.Domain.Policy;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Writes the differences to nftables tables, and deletes empty ones.</summary>
internal sealed class NftTableWriter
{
    /// <summary>The contents of each table after its last write.</summary>
    private readonly Dictionary<(byte Family, string Name), NftTable> _written = [];

    /// <inheritdoc cref="NftTransaction.TableFlags"/>
    public uint TableFlags { get; init; }

    /// <summary>The number of transactions that the kernel has accepted.</summary>
    public uint Commits { get; private set; }

    public static bool IsInstalled(NetlinkSocket socket, byte family, string name, NftTable desired)
    {
        var reader = new NftReader(socket, family, name);
        return reader.GetFlags() is { } flags
            ? (flags & NFT_TABLE_F_DORMANT) == 0
                && new NftTransaction(family, name).Update(reader.Read(), desired).IsEmpty
            : desired.IsEmpty;
    }

    public (bool Existed, bool HasChanged) Write(
        NetlinkSocket socket,
        byte family,
        string name,
        NftTable desired,
        FilterMode mode = FilterMode.Verify
    )
    {
        if (!desired.IsEmpty)
            return Write(socket, family, name, _ => desired, mode);
        _written.Remove((family, name));
        var exists = new NftReader(socket, family, name).GetFlags() is not null;
        if (exists && !desired.KeepsOthers)
            Check(Commit(socket, new NftTransaction(family, name).Delete()), family, name);
        return (exists, exists && !desired.KeepsOthers);
    }

    /// <param name="choose">
    /// Returns the desired contents for the installed ones, which are null without a table.
    /// </param>
    public (bool Existed, bool HasChanged) Write(
        NetlinkSocket socket,
        byte family,
        string name,
        Func<NftTable?, NftTable> choose,
        FilterMode mode
    )
    {
        var (reader, commits) = (new NftReader(socket, family, name), Commits);
        var flags = reader.GetFlags();
        _written.Remove((family, name), out var installed);
        if (flags is null)
        {
            Create(new(family, name) { TableFlags = TableFlags }, choose(null));
            return (false, true);
        }

        // An update fails if another program has changed the table.
        installed = mode == FilterMode.Verify || installed is null ? reader.Read() : installed;
        if ((flags & NFT_TABLE_F_DORMANT) != 0 || !TryUpdate(socket, family, name, installed, choose))
        {
            Create(
                new NftTransaction(family, name) { TableFlags = TableFlags }.Delete(),
                choose(installed.WithoutContents())
            );
        }

        return (true, Commits != commits);

        void Create(NftTransaction transaction, NftTable desired)
        {
            Check(Commit(socket, transaction.Update(null, desired)), family, name);
            _written[(family, name)] = desired;
        }
    }

    /// <summary>Writes the difference from the last write, without reading. Returns false if that fails.</summary>
    public bool TryUpdate(NetlinkSocket socket, byte family, string name, Func<NftTable?, NftTable> choose) =>
        _written.Remove((family, name), out var installed) && TryUpdate(socket, family, name, installed, choose);

    private static void Check(NetlinkFailure? failure, byte family, string name)
    {
        if (failure is { } error)
        {
            throw new NetlinkException(
                error.ToFault($"nft add table {(family == NFPROTO_INET ? "inet" : "netdev")} {name}")
            );
        }
    }

    private bool TryUpdate(
        NetlinkSocket socket,
        byte family,
        string name,
        NftTable installed,
        Func<NftTable?, NftTable> choose
    )
    {
        var desired = choose(installed).Keep(installed);
        if (Commit(socket, new NftTransaction(family, name).Update(installed, desired)) is not null)
            return false;
        _written[(family, name)] = desired;
        return true;
    }

    private NetlinkFailure? Commit(NetlinkSocket socket, NftTransaction transaction)
    {
        var failure = transaction.Commit(socket);
        if (failure is null && !transaction.IsEmpty)
            Commits++;
        return failure;
    }
}
