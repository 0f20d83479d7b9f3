using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Serving;

/// <summary>Prevents a descriptor from being closed and reassigned while it is in use.</summary>
internal readonly struct HandleReference : IDisposable
{
    private readonly SafeHandle _handle;

    /// <exception cref="ObjectDisposedException">The descriptor has been closed.</exception>
    public HandleReference(SafeHandle handle)
    {
        var isAdded = false;
        handle.DangerousAddRef(ref isAdded);
        _handle = handle;
    }

    public void Dispose() => _handle.DangerousRelease();
}
