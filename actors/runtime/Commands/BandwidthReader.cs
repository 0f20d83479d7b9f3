namespace IpvlanActors.Runtime.Commands;

/// <summary>Validates an endpoint's requested rate limits and fills in default burst sizes.</summary>
internal static class BandwidthReader
{
    public static Bandwidth? Read(Bandwidth? requested, List<Refusal> refusals) =>
        requested is null
            ? null
            : new(Read("ingress", requested.Ingress, refusals), Read("egress", requested.Egress, refusals));

    /// <summary>
    /// Rejects ingress limits in L3S mode, where packets from other machines bypass the filters on the container's
    /// link.
    /// </summary>
    public static Refusal? Check(Bandwidth? limits, NetworkSpec? network) =>
        limits?.Ingress is not null && network is { LinkType.UsesHostHooks: true }
            ? new(
                RefusalCodes.BandwidthInvalid,
                $"--ingress-rate: network {network.Name} uses mode l3s, in which the kernel cannot limit ingress "
                    + "traffic. Omit the option, or use an l2, l3 or NAT network."
            )
            : null;

    private static RateLimit? Read(string direction, RateLimit? requested, List<Refusal> refusals)
    {
        if (requested is not { } limit)
            return null;
        if (limit.Rate is < RateLimit.MinRate or > RateLimit.MaxRate)
        {
            refusals.Add(
                new(
                    RefusalCodes.BandwidthInvalid,
                    limit.Rate == 0
                        ? $"--{direction}-burst {BitCount.Format(limit.Burst)}: requires --{direction}-rate."
                        : $"--{direction}-rate {limit.Rate}: must be between {BitCount.Format(RateLimit.MinRate)} and "
                            + $"{BitCount.Format(RateLimit.MaxRate)} (bits per second)."
                )
            );
            return null;
        }

        if (limit.Burst == 0)
            return limit with { Burst = limit.UsualBurst };
        if (limit.Burst < RateLimit.MinBurst || limit.Burst > limit.MaxBurst)
        {
            refusals.Add(
                new(
                    RefusalCodes.BandwidthInvalid,
                    $"--{direction}-burst {limit.Burst}: must be between {BitCount.Format(RateLimit.MinBurst)} and "
                        + $"{BitCount.Format(limit.MaxBurst)} (bits) at a rate of {BitCount.Format(limit.Rate)}. The "
                        + $"default is {BitCount.Format(limit.UsualBurst)}. Packets larger than the burst are dropped."
                )
            );
            return null;
        }

        return limit;
    }
}
