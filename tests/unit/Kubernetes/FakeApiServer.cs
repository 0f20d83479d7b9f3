using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Net;
using System.Text;
using IpvlanActors.Daemon.Runtimes.Kubernetes;

namespace IpvlanActors.Tests.Unit.Kubernetes;

/// <summary>Gives a client the credentials of a pod on Node n1, and the responses that a test chooses.</summary>
internal sealed class FakeApiServer : HttpMessageHandler
{
    public const string Account = "system:serviceaccount:kube-system:ipvland";

    public FakeApiServer(TimeProvider? clock = null)
    {
        var claims = $$"""{ "sub": "{{Account}}", "kubernetes.io": { "node": { "name": "n1", "uid": "uid1" } } }""";
        File.WriteAllText(Path.Combine(Folder, "token"), "token");
        File.WriteAllText(
            Path.Combine(Folder, "enrolment-token"),
            $"header.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.signature"
        );
        Api = new(new("https://api.invalid"), new(Folder), this, clock ?? TimeProvider.System);
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("ipvland-pod-").FullName;

    public KubernetesApi Api { get; }

    /// <summary>Receives each request and its body.</summary>
    public Func<HttpRequestMessage, string, HttpResponseMessage> Respond { get; set; } = (_, _) => Refuse(500);

    public ConcurrentQueue<Uri> Requests { get; } = [];

    public static HttpResponseMessage Reply(string body, int status = 200) =>
        new((HttpStatusCode)status) { Content = new StringContent(body) };

    public static HttpResponseMessage Refuse(int status, string? retryAfter = null)
    {
        var response = Reply("""{ "kind": "Status", "details": { "name": "object" } }""", status);
        if (retryAfter is not null)
            response.Headers.TryAddWithoutValidation("Retry-After", retryAfter);
        return response;
    }

    /// <summary>Sends these responses in order.</summary>
    public void Script(params HttpResponseMessage[] responses)
    {
        var queue = new Queue<HttpResponseMessage>(responses);
        Respond = (_, _) => queue.Dequeue();
    }

    /// <summary>Returns a query parameter of each request.</summary>
    public string?[] GetParameters(string name) =>
        [.. Requests.Select(uri => System.Web.HttpUtility.ParseQueryString(uri.Query)[name])];

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        Requests.Enqueue(request.RequestUri!);
        return Respond(request, request.Content is { } body ? await body.ReadAsStringAsync(cancellationToken) : "");
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            Directory.Delete(Folder, recursive: true);
        base.Dispose(disposing);
    }
}
