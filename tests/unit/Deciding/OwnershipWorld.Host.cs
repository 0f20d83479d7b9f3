using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Deciding;

internal sealed partial class OwnershipWorld
{
    private sealed class HostModel(HostId id)
    {
        public HostId Id => id;

        public HostNetworkState State { get; private set; } = HostNetworkDecider.Initial;

        /// <summary>The start time of each pending request for an address block, by request ID.</summary>
        public Dictionary<int, double> Claims { get; } = [];

        public CatalogueEntry? Entry { get; set; }

        public long Version { get; set; }

        public ComparedBlocks Compared { get; set; } = ComparedBlocks.Empty;

        public bool Up { get; set; } = true;

        public bool Forgotten { get; set; }

        public void Stop()
        {
            Up = false;
            Claims.Clear();
            (Entry, Version, Compared) = (null, 0, ComparedBlocks.Empty);
        }

        public void ExpireClaims(double now)
        {
            foreach (
                var expired in Claims
                    .Where(c => now - c.Value >= BlockCooldown.ReplyLifetime.TotalSeconds)
                    .Select(c => c.Key)
                    .ToList()
            )
            {
                Claims.Remove(expired);
            }
        }

        public HostNetworkEvent[] Execute(HostNetworkCommand command)
        {
            var events = Accepted(HostNetworkDecider.Decide(command, State));
            State = events.Aggregate(State, HostNetworkDecider.Evolve);
            return events;
        }

        public bool TryExecute(HostNetworkCommand command)
        {
            if (HostNetworkDecider.Decide(command, State) is not Decision<HostNetworkEvent>.Accepted accepted)
                return false;
            State = accepted.Events.Aggregate(State, HostNetworkDecider.Evolve);
            return true;
        }
    }
}
