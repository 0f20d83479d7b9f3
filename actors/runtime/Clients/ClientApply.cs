using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>Maps the result of an apply to the client protocol.</summary>
internal static class ClientApply
{
    public static Wire.Reply ToProto(ApplyPlan plan, bool isDryRun)
    {
        var networks = plan.Steps.Select(step => new Wire.AppliedNetwork
        {
            Name = step.Spec.Name,
            Id = isDryRun && step.Action == ApplyAction.Create ? "" : step.Network.Value,
            Action = StateItems.FormatEnum(step.Action),
            Changes = { step.Changes.Select(ClientUpdates.ToChange) },
        });
        var reply = new Wire.Reply
        {
            Applied = new()
            {
                Networks = { networks },
                Kept = plan.Kept,
                Warnings = { plan.Warnings },
            },
        };
        if (reply.CalculateSize() <= ClientProtocol.MaxBytes)
            return reply;

        // The changes may already have been made, so a shorter reply is better than a refusal.
        reply.Applied.ChangesOmitted = true;
        foreach (var network in reply.Applied.Networks)
            network.Changes.Clear();
        return reply;
    }
}
