using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class ResendRulesTests
{
    private static IEnumerable<IRegistryRequest> Requests => ClusterSamples.All.OfType<IRegistryRequest>();

    [Fact]
    public void Every_request_is_repeatable_and_its_ID_changes_nothing_else() => Assert.All(Requests, request =>
        {
            var sent = ResendRules.WithRequestId(request);
            Assert.True(ResendRules.IsRepeatable(sent, deduplicates: true));
            Assert.Equal(request, sent.Resend.WithStamp?.Invoke(request.Stamp) ?? sent);
        });

    /// <summary>An older registry would decide any other request twice.</summary>
    [Fact]
    public void Only_idempotent_requests_are_resent_to_a_registry_that_does_not_deduplicate() =>
        Assert.Equal(
            [
                nameof(ClaimBlockRequest),
                nameof(CreateNetworkRequest),
                nameof(ListJoinTokensRequest),
                nameof(RecordCredentialRequest),
                nameof(RegisterHostRequest),
                nameof(RegistryVersionRequest),
                nameof(ReleaseBlocksRequest),
            ],
            Requests
                .Where(request => ResendRules.IsRepeatable(ResendRules.WithRequestId(request), deduplicates: false))
                .Select(request => request.GetType().Name)
                .Distinct()
                .Order(StringComparer.Ordinal)
        );
}
