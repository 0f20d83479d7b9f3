using Akka.Actor;

namespace IpvlanActors.Runtime.Kernel;

internal static class KernelReports
{
    /// <summary>
    /// Subscribes the actor to reconciler reports and sends it the latest one. Actors start concurrently, and one that
    /// missed a report could wait a minute for the next.
    /// </summary>
    public static void SubscribeToReports(this IActorContext context, NodeContext node)
    {
        context.System.EventStream.Subscribe(context.Self, typeof(KernelReport));
        if (node.ReadModels.Kernel.Current is var newest && newest != KernelReport.Empty)
            context.Self.Tell(newest);
    }
}
