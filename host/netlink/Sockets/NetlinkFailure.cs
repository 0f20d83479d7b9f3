using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Netlink.Sockets;

/// <summary>The errno of a failed request, and the extended ACK message if there is one.</summary>
internal readonly record struct NetlinkFailure(int Errno, string? Detail = null)
{
    /// <summary>Whether the reply was lost, in which case the request may have succeeded.</summary>
    public bool IsReplyLost => Errno is Domain.Kernel.Errno.ETIMEDOUT or Domain.Kernel.Errno.ENOBUFS;

    public KernelFault ToFault(string operation) => Domain.Kernel.Errno.Fault(Errno, operation, Detail);
}

/// <summary>
/// An error that aborts the operation, such as an unavailable socket or namespace, or an incomplete dump.
/// </summary>
internal sealed class NetlinkException(KernelFault fault) : IOException(fault.Text)
{
    public KernelFault Fault { get; } = fault;

    public static NetlinkException FromErrno(string operation) => new(Errno.Fault(Tmds.Linux.LibC.errno, operation));
}
