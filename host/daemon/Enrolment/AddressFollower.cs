namespace IpvlanActors.Daemon.Enrolment;

/// <summary>Keeps this host's cluster address and stored seeds up to date.</summary>
internal sealed class AddressFollower(EnrolmentService enrolment)
{
    public const int MaxSeeds = 3;

    public bool IsAddressMissing =>
        Current is { IsLoopback: false, IsUnspecified: false }
        && enrolment.Models.OwnAddresses is { IsEmpty: false } own
        && !own.Contains(Current);

    private Ip Current => Ip.FromNetworkBytes(enrolment.Settings.Bind.GetAddressBytes());

    /// <summary>Moves to a new address if the current one is gone. Returns the problem if it cannot, or null.</summary>
    public async Task<HealthCondition?> Check()
    {
        if (FindReturnedAddress() is { } returned)
        {
            await MoveTo(returned);
            return null;
        }

        if (!IsAddressMissing)
            return null;
        if (enrolment.Settings.Enrolment is not { } record)
        {
            return HealthCondition.Error(
                HealthCodes.AddressMissing,
                $"ipvland.cluster.bind = {Current} is not an address of this host, so other hosts cannot reach it",
                "Restore the address, or change the setting and restart ipvland."
            );
        }

        var lost = new AdvertisedAddress(Current, record.Interface);
        if (lost.FindReplacement(enrolment.Models.Kernel.Current.Observed) is not { } replacement)
        {
            return HealthCondition.Error(
                HealthCodes.AddressMissing,
                $"this host's cluster address {lost} is gone, and the interface has no other of its own",
                "Assign one, or run 'ipvlanctl cluster join HOST --advertise INTERFACE' to use another interface. A "
                    + "static /32 or /128 counts as floating, so name such an address instead of the interface."
            );
        }

        await MoveTo(replacement, record.LostAddress ?? record.Address);
        return null;
    }

    /// <summary>Prefers the lost address, because a floating one can look like any other.</summary>
    private AdvertisedAddress? FindReturnedAddress() =>
        enrolment.Settings.Enrolment is { LostAddress: { } lost } record
        && lost != record.Address
        && AdvertisedAddress.Resolve(enrolment.Models.Kernel.Current.Observed, lost) is { Refused: null } found
        && found.Value.Interface == record.Interface
            ? found.Value
            : null;

    public Task MoveTo(AdvertisedAddress next, string? lost = null) =>
        next.Address == Current
            ? Task.CompletedTask
            : enrolment.Reconnect($"this host's cluster address is changing from {Current} to {next}.", () =>
                enrolment.Store.Save(
                    enrolment.Record with
                    {
                        Address = next.Address.ToString(),
                        Interface = next.Interface,
                        LostAddress = lost,
                    }
                )
            );

    /// <summary>Stores current members as seeds, which find the cluster if the journal is lost or outdated.</summary>
    public Refusal? UpdateSeeds()
    {
        if (enrolment.Settings.Enrolment is not { } record || !enrolment.IsRegistered || IsAddressMissing)
            return null;
        var peers = enrolment
            .OtherHosts.Select(m => m.Address)
            .Except(["", enrolment.Self])
            .OrderByDescending(a => a == enrolment.Registry)
            .Take(MaxSeeds)
            .ToList();
        return
            !peers.SequenceEqual(record.Peers) && (peers.Count > 0 || enrolment.Models.Cluster.Current.IsRegistryHere)
            ? enrolment.Update(() => enrolment.Store.Save(enrolment.Record with { Peers = peers }))
            : null;
    }
}
