using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Connection;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Moves the registry to this host.</summary>
public sealed record PromoteHostCommand() : AdminCommand<PromotedReply>(CommandQueue.None)
{
    /// <summary>A move ends at its own timeout, but may first have to finish a journal write.</summary>
    private static readonly TimeSpan ReplyTimeout = 2 * PromotionProgress.Timeout;

    public override Refusal? CheckLimits() => null;

    public override async Task<Result<PromotedReply>> Handle(CommandContext context)
    {
        if (context.Node.IsExcludedFromVoting)
        {
            return new Refusal(
                RefusalCodes.ConfigurationInvalid,
                "cannot move the registry here: ipvland.registry.may-vote is false on this host. Promote another host, "
                    + "or remove the setting and restart ipvland."
            );
        }

        var request = new MoveRegistryHere(context.Node.Now(Principal.Current.Name));
        var moved = await context.Services.Registry.Request(request, ReplyTimeout);
        return moved.Refusal is { } refusal
            ? refusal
            : new PromotedReply(context.Node.HostName, moved.Value.WaitingFor);
    }
}

/// <param name="WaitingFor">Absent hosts that must return or be removed before the registry accepts changes.</param>
public sealed record PromotedReply(string Host, ImmutableArray<string> WaitingFor);
