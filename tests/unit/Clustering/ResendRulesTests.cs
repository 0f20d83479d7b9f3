using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class ResendRulesTests
{
    private static IEnumerable<IRegistryRequest> Requests => ClusterSamples.All.OfType<IRegistryRequest>();

    [Fact]
    public void Request_ID_changes_nothing_else() => Assert.All(Requests, request =>
        {
            var sent = ResendRules.WithRequestId(request);
            Assert.Equal(request, sent.Resend.WithStamp?.Invoke(request.Stamp) ?? sent);
        });
}
