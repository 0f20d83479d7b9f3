using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Runtime.Commands;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Chooses the MAC address of an endpoint that a runtime is about to create. Dispose of the reply.</summary>
public sealed record ReserveMacCommand(MacRequest Request)
    : AdminCommand<MacReservation>(CommandQueue.Endpoints, IsMutating: false)
{
    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("mac", Request.Fixed), ("container name", Request.Identity));

    public override Task<Result<MacReservation>> Handle(CommandContext context) => context.Macs.Reserve(Request);
}
