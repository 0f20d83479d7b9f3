using Akka.Configuration;
using Akka.Dispatch;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// A dispatcher that gives each actor a dedicated thread, which blocks when idle. Akka's PinnedDispatcher spins before
/// it blocks, which cost 7 to 8% of CPU time on a busy host.
/// </summary>
public sealed class ThreadPerActor(Config config, IDispatcherPrerequisites prerequisites)
    : MessageDispatcherConfigurator(config, prerequisites)
{
    private static readonly TimeSpan ShutdownPatience = TimeSpan.FromSeconds(1);

    public override MessageDispatcher Dispatcher() =>
        new Dispatcher(
            this,
            Config.GetString("id"),
            Config.GetInt("throughput", 100),
            null,
            new OneThreadFactory(),
            ShutdownPatience
        );

    private sealed class OneThreadFactory : ExecutorServiceFactory
    {
        public override ExecutorService Produce(string id) => new OneThread(id);
    }

    private sealed class OneThread : ExecutorService
    {
        private readonly Queue<IRunnable> _waiting = [];
        private bool _ended;

        public OneThread(string id)
            : base(id) => new Thread(Live) { IsBackground = true, Name = id }.Start();

        public override void Execute(IRunnable run)
        {
            lock (_waiting)
            {
                _waiting.Enqueue(run);
                Monitor.Pulse(_waiting);
            }
        }

        public override void Shutdown()
        {
            lock (_waiting)
            {
                _ended = true;
                Monitor.Pulse(_waiting);
            }
        }

        private void Live()
        {
            while (Next() is { } run)
                run.Run();
        }

        private IRunnable? Next()
        {
            lock (_waiting)
            {
                while (_waiting.Count == 0 && !_ended)
                    Monitor.Wait(_waiting);
                return _waiting.TryDequeue(out var run) ? run : null;
            }
        }
    }
}
