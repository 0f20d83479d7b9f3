using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>Sends the requests of one <see cref="SetTunnels"/> operation and collects their errors.</summary>
internal sealed class TunnelRequests(NetlinkConnection connection)
{
    private readonly List<string> _faults = [];
    private int _errno;

    public bool HasFailed => _errno != 0;

    public void Clear()
    {
        _errno = 0;
        _faults.Clear();
    }

    /// <returns>All errors as one fault with the first errno, or null if there were none.</returns>
    public KernelFault? GetFault() =>
        HasFailed ? Errno.Fault(_errno, "tunnel setup", string.Join("; ", _faults.Distinct())) : null;

    /// <returns>False on failure. The error is recorded and reported at the end.</returns>
    public bool TryExecute(string errorMessage, Request request, int ignoredErrno = 0) =>
        connection.Host.Execute(request) is not { } failure
        || failure.Errno == ignoredErrno
        || RecordFailure(failure.Errno, failure.Detail is null ? errorMessage : $"{errorMessage}: {failure.Detail}");

    public void DeleteFilter(Filter filter) =>
        TryExecute(
            "failed to delete a filter",
            (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, filter),
            ignoredErrno: Errno.ENOENT
        );

    /// <returns>Always false.</returns>
    public bool RecordFailure(int errno, string text)
    {
        if (_errno == 0)
            _errno = errno;
        _faults.Add(text);
        return false;
    }
}
