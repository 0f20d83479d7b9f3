using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>Intercepts SIGINT and SIGTERM so that the terminal can be restored before exiting.</summary>
internal sealed class Interrupts : IDisposable
{
    private readonly PosixSignalRegistration[] _signals;

    private Interrupts(Action then) =>
        _signals = [
            .. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM }.Select(signal =>
                PosixSignalRegistration.Create(signal, context =>
                {
                    context.Cancel = true;
                    then();
                })
            ),
        ];

    public static IDisposable Catch(Action then) => new Interrupts(then);

    public void Dispose()
    {
        foreach (var signal in _signals)
            signal.Dispose();
    }
}
