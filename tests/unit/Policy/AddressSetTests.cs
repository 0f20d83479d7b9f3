using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Policy;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

public sealed class AddressSetTests
{
    [Fact]
    public void Large_set_allocates_less_than_four_copies_of_its_ranges()
    {
        var ranges = Enumerable
            .Range(0, 5000)
            .Select(n => AddressRange.FromAddress(Ip.Parse($"172.16.{n / 100}.{n % 100 * 2}")))
            .ToList();

        var before = GC.GetAllocatedBytesForCurrentThread();
        var set = AddressSet.Create(IpFamily.V4, ranges);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal(ranges, set.Ranges);
        Assert.InRange(allocated, 0, 4 * ranges.Count * Unsafe.SizeOf<AddressRange>());
    }
}
