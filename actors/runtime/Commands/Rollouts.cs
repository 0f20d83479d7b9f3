using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Keeps the replies of commands that change the whole cluster truthful: they rest on the registry's current state,
/// and they name the hosts on which the change is not in force.
/// </summary>
public static class Rollouts
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>A command that has run this long replies without waiting, before its caller's timeout.</summary>
    private static readonly TimeSpan CommandLimit = TimeSpan.FromSeconds(50);

    /// <summary>Waits until this host's catalogue has every change that the registry has acknowledged.</summary>
    public static async Task<Refused?> CatchUp(this CommandContext context)
    {
        var models = context.Models;

        var read = await context.AskRegistry(new RegistryVersionRequest(context.Now()));
        if (read.Refused is { } refused)
            return refused;
        return await context.WaitForCatalogue(read.Value.Version)
            ? null
            : new(
                new Refusal(
                    RefusalCodes.NotReady,
                    "this host has not received the registry's current state. No changes were made. Check "
                        + "'ipvlanctl status', then retry."
                )
            );
    }

    public static Task<bool> WaitForCatalogue(this CommandContext context, long version) =>
        context.Models.WaitUntil(() => context.Models.Catalogue.Current.Version >= version, Timeout);

    /// <summary>Waits until every reachable host has applied this host's catalogue, or has failed to.</summary>
    /// <param name="networks">The names of the networks that the command concerns, or null for all.</param>
    /// <returns>The hosts that have not confirmed it.</returns>
    public static async Task<ImmutableArray<PendingHost>> WaitForHosts(
        this CommandContext context,
        ConfigurationPart part,
        IReadOnlySet<string>? networks = null
    )
    {
        var (rollout, remaining) = (
            context.Models.Rollout,
            CommandLimit - context.Node.Clock.GetElapsedTime(context.Started)
        );
        var deadline = Task.Delay(
            TimeSpan.FromTicks(Math.Clamp(remaining.Ticks, 0, Timeout.Ticks)),
            context.Cancellation
        );
        var wanted = rollout.Desired;
        List<PendingHost> pending = [];
        await context.Models.WaitUntil(IsSettled, deadline);
        return [.. pending];

        bool IsSettled()
        {
            pending = rollout.FindPending(part, wanted, networks).ConvertAll(p => p.Host);
            return pending.TrueForAll(host => host.State != PendingHost.Late);
        }
    }
}
