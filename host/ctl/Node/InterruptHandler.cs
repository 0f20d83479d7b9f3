using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>Intercepts SIGINT and SIGTERM so that the terminal can be restored before exiting.</summary>
internal sealed class InterruptHandler : IDisposable
{
    private readonly PosixSignalRegistration[] _signals;

    private InterruptHandler(Action onInterrupt) =>
        _signals = [
            .. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM }.Select(signal =>
                PosixSignalRegistration.Create(signal, context =>
                {
                    context.Cancel = true;
                    onInterrupt();
                })
            ),
        ];

    public static IDisposable Register(Action onInterrupt) => new InterruptHandler(onInterrupt);

    public void Dispose()
    {
        foreach (var signal in _signals)
            signal.Dispose();
    }
}
