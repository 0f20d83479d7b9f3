namespace IpvlanActors.Domain.Kernel;

/// <summary>The error from a failed kernel operation.</summary>
/// <param name="Class">The error category, derived from errno and never from text.</param>
/// <param name="Errno">The kernel's error number, as a positive value.</param>
/// <param name="Text">A message with the operation, the errno name and any extended ack text.</param>
public sealed record KernelFault(FaultClass Class, int Errno, string Text)
{
    /// <summary>A suggested fix that is more specific than the category's, or null.</summary>
    public string? SuggestedFix { get; init; }

    /// <summary>The cause alone, without the operation and errno, or null if it is unknown.</summary>
    public string? Detail { get; init; }
}

public enum FaultClass : byte
{
    /// <summary>EEXIST, EADDRINUSE: the name, address or prefix already exists.</summary>
    Exists = 1,

    /// <summary>ENODEV, ESRCH, ENOENT, EADDRNOTAVAIL: the target does not exist.</summary>
    NotFound,

    /// <summary>EBUSY: the parent has an incompatible use, such as macvlan or a bridge.</summary>
    Busy,

    /// <summary>EPERM, EACCES.</summary>
    NotPermitted,

    /// <summary>EOPNOTSUPP, EAFNOSUPPORT: a module is missing, or the link type does not support it.</summary>
    Unsupported,

    /// <summary>
    /// ENETDOWN, ENETUNREACH, EHOSTUNREACH: a link is down or a next hop is not on-link. May be temporary.
    /// </summary>
    Unreachable,

    /// <summary>EINTR, EAGAIN, ENOBUFS, ENOMEM: the operation can be retried.</summary>
    Transient,

    /// <summary>EINVAL, ERANGE and all other errors: retrying does not help.</summary>
    Invalid,
}
