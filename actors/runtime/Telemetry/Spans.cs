using System.Diagnostics;

namespace IpvlanActors.Runtime.Telemetry;

/// <summary>
/// Traces a command through the node. Messages carry the sender's <see cref="ActivityContext"/>, because the current
/// activity does not flow between actors.
/// </summary>
public static class Spans
{
    public const string SourceName = "ipvland";

    private static readonly ActivitySource Source = new(SourceName);

    /// <returns>The span, or null if there are no listeners.</returns>
    public static Activity? Start(string name, ActivityContext parent)
    {
        if (!Source.HasListeners())
            return null;
        // Use only the explicit parent. Activity.Current belongs to whatever last ran on this thread.
        var current = Activity.Current;
        Activity.Current = null;
        var span = Source.StartActivity(name, ActivityKind.Internal, parent);
        Activity.Current = current;
        return span;
    }

    /// <summary>Returns the parent context for child spans: this span's, or its parent's if the span is null.</summary>
    public static ActivityContext ContextOr(this Activity? span, ActivityContext parent) => span?.Context ?? parent;
}
