using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Validates an endpoint's requested rate limits and fills in default burst sizes.</summary>
internal static class BandwidthReader
{
    public static Bandwidth? Read(Bandwidth? given, List<Refusal> refusals) =>
        given is null ? null : new(Read("ingress", given.Ingress, refusals), Read("egress", given.Egress, refusals));

    /// <summary>
    /// Rejects ingress limits in L3S mode, where packets from other machines bypass the filters on the container's
    /// link.
    /// </summary>
    public static Refusal? Check(Bandwidth? limits, NetworkSpec? network) =>
        limits?.Ingress is not null && network is { Mode: IpvlanMode.L3S }
            ? new(
                RefusalCodes.BandwidthInvalid,
                $"--ingress-rate: network {network.Name} uses mode l3s, in which the kernel cannot limit ingress "
                    + "traffic. Omit the option, or use an l2 or l3 network."
            )
            : null;

    private static RateLimit? Read(string way, RateLimit? given, List<Refusal> refusals)
    {
        if (given is not { } limit)
            return null;
        if (limit.Rate is < RateLimit.MinRate or > RateLimit.MaxRate)
        {
            refusals.Add(
                new(
                    RefusalCodes.BandwidthInvalid,
                    limit.Rate == 0
                        ? $"--{way}-burst {BitCount.Text(limit.Burst)}: requires --{way}-rate."
                        : $"--{way}-rate {limit.Rate}: must be between {BitCount.Text(RateLimit.MinRate)} and "
                            + $"{BitCount.Text(RateLimit.MaxRate)} (bits per second)."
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
                    $"--{way}-burst {limit.Burst}: must be between {BitCount.Text(RateLimit.MinBurst)} and "
                        + $"{BitCount.Text(limit.MaxBurst)} (bits) at a rate of {BitCount.Text(limit.Rate)}. The "
                        + $"default is {BitCount.Text(limit.UsualBurst)}. Packets larger than the burst are dropped."
                )
            );
            return null;
        }

        return limit;
    }
}
