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
    /// <summary>
    /// Stops an unused thread immediately. A delayed stop needs Akka's scheduler, which ends with the actor system.
    /// </summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.Zero;

    public override MessageDispatcher Dispatcher() =>
        new Dispatcher(
            this,
            Config.GetString("id"),
            Config.GetInt("throughput", 100),
            null,
            new SingleThreadExecutorFactory(),
            ShutdownTimeout
        );

    private sealed class SingleThreadExecutorFactory : ExecutorServiceFactory
    {
        public override ExecutorService Produce(string id) => new SingleThreadExecutor(id);
    }

    private sealed class SingleThreadExecutor : ExecutorService
    {
        private readonly Queue<IRunnable> _queue = [];
        private bool _isShutDown;

        public SingleThreadExecutor(string id)
            : base(id) => new Thread(RunLoop) { IsBackground = true, Name = id }.Start();

        public override void Execute(IRunnable run)
        {
            lock (_queue)
            {
                _queue.Enqueue(run);
                Monitor.Pulse(_queue);
            }
        }

        public override void Shutdown()
        {
            lock (_queue)
            {
                _isShutDown = true;
                Monitor.Pulse(_queue);
            }
        }

        private void RunLoop()
        {
            while (Dequeue() is { } run)
                run.Run();
        }

        private IRunnable? Dequeue()
        {
            lock (_queue)
            {
                while (_queue.Count == 0 && !_isShutDown)
                    Monitor.Wait(_queue);
                return _queue.TryDequeue(out var run) ? run : null;
            }
        }
    }
}
