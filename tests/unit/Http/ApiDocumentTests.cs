using IpvlanActors.Api;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.OpenApi;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Verifies that the OpenAPI document served by the node matches its routes.</summary>
public sealed class ApiDocumentTests : IAsyncLifetime
{
    private HttpNode _node = null!;

    public async Task InitializeAsync() => _node = await HttpNode.Start();

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public void Every_record_of_the_contract_is_listed_for_JSON() =>
        Assert.DoesNotContain(typeof(ContractJson).Assembly.GetExportedTypes(), type =>
            type.GetMethod("<Clone>$") is not null && ContractJson.Default.GetTypeInfo(type) is null
        );

    /// <summary>For compatibility with existing clients, openapi.json may gain entries but never lose any.</summary>
    [Fact]
    public async Task OpenAPI_document_matches_the_routes()
    {
        var document = ApiDocument.Generate(_node.App);
        Repository.AssertGeneratedFile("host/daemon/Http/openapi.json", document);
        Assert.Equal(document, await _node.Http.GetStringAsync("v1/openapi.json"));
    }

    [Fact]
    public void Every_route_documents_its_purpose_and_parameters() => Assert.All(ApiDocument.Routes(_node.App), route =>
        {
            var operation = route.Metadata.GetMetadata<Operation>();
            Assert.True(operation?.Summary.Length > 10, $"{route.DisplayName} has no meaningful summary");
            var documented = operation
                .Parameters.Select(p => p.Name)
                .Concat(route.RoutePattern.Parameters.Select(p => p.Name))
                .ToHashSet();
            var bound = route
                .Metadata.GetOrderedMetadata<IParameterBindingMetadata>()
                .Where(p =>
                    p.ParameterInfo.ParameterType is { IsPrimitive: true } or { IsGenericType: true }
                    || p.ParameterInfo.ParameterType == typeof(string)
                )
                .Select(p => p.Name);
            Assert.All(bound, name => Assert.Contains(name, documented));
        });

    [Fact]
    public void Document_is_valid_OpenAPI()
    {
        var read = OpenApiDocument.Parse(ApiDocument.Generate(_node.App), "json");
        Assert.Empty(read.Diagnostic!.Errors);
        Assert.Empty(read.Diagnostic.Warnings);
        Assert.Equal(
            ApiDocument.Routes(_node.App).Select(r => r.RoutePattern.RawText).Distinct().Order(),
            read.Document!.Paths.Keys.Order()
        );
        Assert.Empty(read.Document.Validate(ValidationRuleSet.GetDefaultRuleSet()));
    }
}
