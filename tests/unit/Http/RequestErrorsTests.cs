using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Api;
using IpvlanActors.Daemon.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>
/// Verifies that malformed requests are described in terms of the API. The daemon recognizes framework exceptions by
/// their text, so these tests use a real server to detect wording changes in new .NET versions.
/// </summary>
public sealed class RequestErrorsTests : IAsyncLifetime
{
    private const string SchemaHint = "See 'GET /v1/openapi.json' for the schema.";

    private HttpNode _node = null!;

    public async Task InitializeAsync() => _node = await HttpNode.Start();

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    public async Task Empty_body_error_states_that_a_JSON_object_is_required(string body) =>
        Assert.Equal($"the body is empty or null, but must be a JSON object. {SchemaHint}", await PostInvalid(body));

    /// <summary>The reported column is the one after the offending token.</summary>
    [Theory]
    [InlineData("[]", "the body must be a JSON object (line 1, column 2)")]
    [InlineData("""{"subnets":"x"}""", "field 'subnets' must be an array (line 1, column 15)")]
    [InlineData("""{"subnets":[7]}""", "field 'subnets[0]' must be a string (line 1, column 14)")]
    [InlineData("{\n\"options\":7}", "field 'options' must be an object (line 2, column 12)")]
    [InlineData("""{"name":7}""", "field 'name' must be a string (line 1, column 10)")]
    [InlineData("""{"Internal":7}""", "field 'Internal' must be true or false (line 1, column 14)")]
    [InlineData("""{"labels":{"a.b":7}}""", "field 'labels['a.b']' must be a string (line 1, column 19)")]
    public async Task Wrong_type_error_names_the_field_expected_type_and_position(string body, string expected) =>
        Assert.Equal($"{expected}. {SchemaHint}", await PostInvalid(body));

    [Theory]
    [InlineData("?", "the body is not valid JSON (line 1, column 1).")]
    [InlineData("{\n\"name\":?}", "the body is not valid JSON near field 'name' (line 2, column 8).")]
    public async Task Syntax_error_reports_its_position(string body, string expected) =>
        Assert.Equal(expected, await PostInvalid(body));

    [Theory]
    [InlineData("""{"wish":7}""", "field 'wish' must be an object")]
    [InlineData("""{"wish":{"like":{"name":7}}}""", "field 'wish.like.name' must be a string")]
    [InlineData("""{"defaultRoute":7}""", "field 'defaultRoute' must be true or false")]
    [InlineData("""{"bandwidth":{"egressRate":1.5}}""", "field 'bandwidth.egressRate' must be a 64-bit integer")]
    public async Task Wrong_type_error_describes_nested_and_optional_fields(string body, string expected) =>
        Assert.StartsWith(expected, await PostInvalid(body, "v1/endpoints"), StringComparison.Ordinal);

    [Fact]
    public async Task Unknown_field_error_names_the_field_and_position() =>
        Assert.Equal(
            $"unknown field 'colour' (line 2, column 10). {SchemaHint}",
            await PostInvalid("{\"name\":\"web\",\n\"colour\":\"red\"}")
        );

    [Theory]
    [InlineData("v1/journal/host", "limit", "many")]
    [InlineData("v1/events", "follow", "perhaps")]
    public async Task Query_parameter_error_names_the_parameter_and_value(string path, string name, string value)
    {
        using var response = await _node.Http.GetAsync($"{path}?{name}={value}");
        Assert.Equal($"parameter '{name}' has an invalid value '{value}'. {SchemaHint}", await ReadError(response));
    }

    [Fact]
    public async Task Merge_with_a_misspelled_dry_run_field_is_rejected() =>
        Assert.StartsWith(
            "unknown field 'dry_run'",
            await PostInvalid("""{"dry_run":true}""", "v1/cluster/merge"),
            StringComparison.Ordinal
        );

    [Fact]
    public void Every_request_type_rejects_unknown_fields()
    {
        var types = ApiDocument.Routes(_node.App).Select(Operation.GetRequestType).SelectMany(GetObjectTypes).ToList();
        Assert.Contains(types, t => t.Type == typeof(EndpointBandwidth));
        Assert.All(types, type =>
        {
            var error = Assert.Throws<JsonException>(() => JsonSerializer.Deserialize("""{"typo":1}""", type));
            Assert.Contains("'typo'", error.Message, StringComparison.Ordinal);
        });
    }

    /// <summary>Returns the JSON object types in a request, including nested ones.</summary>
    private static IEnumerable<JsonTypeInfo> GetObjectTypes(Type? type)
    {
        if (type is null)
            return [];
        var info = ContractJson.Default.GetTypeInfo(type)!;
        return info.Kind == JsonTypeInfoKind.Object
            ? info.Properties.SelectMany(p => GetObjectTypes(p.PropertyType)).Append(info)
            : GetObjectTypes(info.ElementType);
    }

    private async Task<string> PostInvalid(string body, string path = "v1/networks")
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await _node.Http.PostAsync(path, content);
        return await ReadError(response);
    }

    /// <summary>Asserts that the request was rejected as invalid and returns the message without its prefix.</summary>
    private static async Task<string> ReadError(HttpResponseMessage response)
    {
        const string MessagePrefix = "invalid request: ";
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        var json = await response.Content.ReadAsStringAsync();
        var reason = Assert.Single(JsonSerializer.Deserialize(json, ContractJson.Default.Problem)!.Reasons);
        Assert.Equal("request-invalid", reason.Code);
        Assert.StartsWith(MessagePrefix, reason.Text, StringComparison.Ordinal);
        return reason.Text[MessagePrefix.Length..];
    }
}
