using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Enrolment;

/// <summary>Keeps this host's cluster address and stored seeds up to date.</summary>
internal sealed class AddressFollower(EnrolmentContext context)
{
    private const int MaxSeeds = 3;

    public bool IsAddressMissing =>
        Current is { IsLoopback: false, IsUnspecified: false }
        && context.Models.OwnAddresses is { IsEmpty: false } own
        && !own.Contains(Current);

    private Ip Current => Ip.FromNetworkBytes(context.Settings.Bind.GetAddressBytes());

    /// <summary>Moves to a new address if the current one is gone. Returns the problem if it cannot, or null.</summary>
    public async Task<HealthCondition?> Check()
    {
        if (!IsAddressMissing)
        {
            UpdateSeeds();
            return null;
        }

        if (context.Settings.Enrolment is not { } record)
        {
            return HealthCondition.Error(
                HealthCodes.AddressMissing,
                $"ipvland.cluster.bind = {Current} is not an address of this host, so other hosts cannot reach it",
                "Restore the address, or change the setting and restart ipvland."
            );
        }

        var lost = new AdvertisedAddress(Current, record.Interface);
        if (lost.FindReplacement(context.Models.Kernel.Current.Observed) is not { } replacement)
        {
            return HealthCondition.Error(
                HealthCodes.AddressMissing,
                $"this host's cluster address {lost} is gone, and the interface has no other",
                "Assign one, or run 'ipvlanctl cluster join HOST --advertise INTERFACE' to use another interface."
            );
        }

        await MoveTo(replacement);
        return null;
    }

    public Task MoveTo(AdvertisedAddress next) =>
        next.Address == Current
            ? Task.CompletedTask
            : context.Reconnect($"this host's cluster address is changing from {Current} to {next}.", () =>
                context.Store.Save(
                    context.RequireRecord() with
                    {
                        Address = next.Address.ToString(),
                        Interface = next.Interface,
                    }
                )
            );

    /// <summary>Stores current members as seeds, which find the cluster if the journal is lost or outdated.</summary>
    private void UpdateSeeds()
    {
        if (context.Settings.Enrolment is not { } record || !context.IsRegistered)
            return;
        var peers = context
            .OtherHosts.Select(m => m.Address)
            .Except(["", context.Self])
            .OrderByDescending(a => a == context.Registry)
            .Take(MaxSeeds)
            .ToList();
        if (!peers.SequenceEqual(record.Peers) && (peers.Count > 0 || context.Models.Cluster.Current.IsRegistryHere))
            context.Update(() => context.Store.Save(context.RequireRecord() with { Peers = peers }));
    }
}
