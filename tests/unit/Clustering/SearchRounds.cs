using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Observes a host that is searching for its cluster. It publishes its status once per second.</summary>
internal static class SearchRounds
{
    /// <summary>Enough rounds for a TCP probe to time out and for the host to act on the result.</summary>
    private const int Rounds = 4;

    public static async Task AssertKeepsSearching(ReadModels models)
    {
        for (var round = 0; round < Rounds; round++)
        {
            await models.Cluster.NextChange.WaitAsync(TimeSpan.FromSeconds(30));
            Assert.Empty(models.Cluster.Current.Members);
        }
    }
}
