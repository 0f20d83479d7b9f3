namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// With <c>IPVLAND_BREAK=macvlan</c> the node creates macvlan links, so that the release binary can be benchmarked on
/// kernels without ipvlan. Containers work, but networks do not behave as configured.
/// </summary>
internal static class MacvlanOverride
{
    private const string Variable = "IPVLAND_BREAK";

    public static bool IsEnabled =>
        Environment.GetEnvironmentVariable(Variable)?.Split(',').Contains("macvlan") == true;

    /// <summary>Logs a warning in case <c>IPVLAND_BREAK=macvlan</c> was set unintentionally.</summary>
    public static void Warn(ILoggingAdapter log)
    {
        if (IsEnabled)
        {
            log.Warning(
                "{Variable}=macvlan is set, so this node creates macvlan links instead of ipvlan links. Unset the "
                    + "variable and restart ipvland.",
                Variable
            );
        }
    }
}
