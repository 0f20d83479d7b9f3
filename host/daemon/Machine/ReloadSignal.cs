using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Reloads on SIGHUP. A signal during startup is deferred, because the configuration may already have been read.
/// Signals during a reload are coalesced into one further reload.
/// </summary>
internal sealed class ReloadSignal : IDisposable
{
    private readonly Channel<bool> _requests = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    private readonly PosixSignalRegistration _hangUp;
    private NodeReload? _reload;

    public ReloadSignal() => _hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            _requests.Writer.TryWrite(true);
        });

    /// <summary>Starts handling signals, or redirects them to a new node.</summary>
    public void Start(NodeReload reload)
    {
        if (Interlocked.Exchange(ref _reload, reload) is null)
            _ = ProcessRequests();
    }

    public void Dispose()
    {
        _hangUp.Dispose();
        _requests.Writer.TryComplete();
    }

    private async Task ProcessRequests()
    {
        await foreach (var _ in _requests.Reader.ReadAllAsync())
            _reload!.Run();
    }
}
