using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests many concurrent calls, as after a cluster node restarts, with injected kernel failures.</summary>
public sealed class ParallelTests : IAsyncLifetime
{
    private const int Containers = 200;
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    [Fact]
    public async Task Two_hundred_concurrent_ADDs_and_DELs_with_faults_leak_nothing()
    {
        var names = Enumerable.Range(0, Containers).Select(n => _cni.Host.Container($"c{n}")).ToArray();
        var before = _cni.Host.Kernel.ToString();
        var faults = 0;
        for (var n = 0; n < Containers / 5; n++)
        {
            _cni.Host.Kernel.FailNext(
                op => op is PlugSlave or UnplugSlave && Interlocked.Increment(ref faults) > 0,
                Errno.Fault(Errno.EBUSY, "injected")
            );
        }

        // The first ADD creates the network. Some calls fail partway and are then deleted, as a runtime would do.
        var added = await Task.WhenAll(names.Select(n => _cni.Add(_cni.Conf(), n)));
        Assert.Equal(Containers / 5, faults);
        var addresses = added.Where(a => a.Exit == 0).Select(a => (string)a.Result()["ips"]![0]!["address"]!).ToList();
        Assert.Equal(addresses.Count, addresses.Distinct().Count());
        Assert.All(added.Where(a => a.Exit != 0), a =>
            Assert.Contains("injected", a.Error().Text, StringComparison.Ordinal)
        );
        Assert.Equal(addresses.Count, _cni.Node.View.Endpoints.Count);
        Assert.InRange(addresses.Count, Containers * 3 / 4, Containers);
        await _cni.Node.WaitUntilConsistent();

        await Task.WhenAll(names.Select((n, i) => i % 2 == 0 ? Delete(n) : Task.CompletedTask));
        await Task.WhenAll(names.Select((n, i) => i % 2 == 0 ? _cni.Add(_cni.Conf(), n) : Delete(n)));
        await Task.WhenAll(names.Select(Delete));
        Assert.Empty(_cni.Node.View.Endpoints);
        Assert.All(_cni.Node.View.Networks.Values, n => Assert.Empty(n.Holders));
        await _cni.Node.WaitUntilConsistent();
        Assert.Equal(before, _cni.Host.Kernel.ToString());
    }

    /// <summary>Retries DEL until it succeeds, as a runtime does.</summary>
    private Task Delete(string container) =>
        Eventually.True(
            async () => (await _cni.Delete(_cni.Conf(), container)).Exit == 0,
            $"DEL succeeds for {container}"
        );
}
