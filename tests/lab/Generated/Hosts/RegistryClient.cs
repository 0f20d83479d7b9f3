using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Tests.Lab.Generated.Histories;

namespace IpvlanActors.Tests.Lab.Generated.Hosts;

/// <summary>
/// Sends concurrent registry requests through one host, and records them. Each token, network name, revoked holder and
/// block is a key. A failed write has an unknown outcome, unless its error states that a condition was not met.
/// </summary>
internal sealed class RegistryClient(FaultyHost host, History history, int seed)
{
    public const string TokenKeys = "token ";
    public const string NetworkKeys = "network ";

    /// <summary>A network with one address per block, so that every endpoint needs a claim.</summary>
    public const string ClaimNetwork = "claims";

    private const string AccessKeys = "access ";
    private const string Tokens = "v1/cluster/tokens";
    private const string Revoked = "v1/access/revoked";
    private const string Present = "present";

    /// <summary>The label with a network's value: the tag of its creation, its revision and its update's tag.</summary>
    private const string Label = "value";

    private const int KeptTokens = 30;
    private const int Networks = 3;
    private const double WriteTimeout = 5;

    /// <summary>Short, so that a host that resumes after a pause has recent reads waiting.</summary>
    private const double ReadTimeout = 1;

    private static readonly string[] UnmetConditions =
    [
        RefusalCodes.NetworkDiffers,
        RefusalCodes.NetworkExists,
        RefusalCodes.NetworkUnknown,
        RefusalCodes.SubnetTaken,
        RefusalCodes.TokenInvalid,
    ];

    private readonly Random _seeds = new(seed);
    private volatile IReadOnlyList<TokenSummary> _tokens = [];
    private volatile bool _isRunning;
    private bool _hasTokens;
    private Task _work = Task.CompletedTask;

    /// <param name="hasTokens">Whether the cluster is enrolled.</param>
    public void Start(bool hasTokens)
    {
        if (_isRunning)
            return;
        (_isRunning, _hasTokens) = (true, hasTokens);
        _work = Task.WhenAll(
            Repeat(ChangeOther),
            Repeat(host.Workload.JoinOrLeave),
            hasTokens ? Task.WhenAll(Repeat(ChangeToken), Repeat(_ => ListTokens(ReadTimeout))) : Task.CompletedTask
        );
    }

    public Task Stop()
    {
        _isRunning = false;
        return _work;
    }

    /// <summary>Reads every token, network and revocation. Returns whether the registry responded.</summary>
    public async Task<bool> ReadAll() => (!_hasTokens || await ListTokens(WriteTimeout)) && await ReadCatalogue();

    /// <returns>Whether the change was acknowledged.</returns>
    public async Task<bool> ChangeAccess(string holder, bool isRevoked)
    {
        var write = new Operation(AccessKeys + holder, OperationKind.Write, isRevoked ? Present : null);
        return await Write(write, isRevoked ? HttpMethod.Put : HttpMethod.Delete, $"{Revoked}/{holder}")
            is NodeCallSuccess;
    }

    private static CreateNetworkRequest DefineNetwork(string name, string subnet) =>
        new(name, [subnet])
        {
            Options = new Dictionary<string, string>
            {
                ["parent"] = "eth0",
                ["ipvlan_mode"] = "l3",
                ["block_size"] = "32",
            },
        };

    /// <summary>Returns the body of a successful response, or null after a failure.</summary>
    public static T? Parse<T>(NodeCallResult result)
        where T : class =>
        result is NodeCallSuccess { Body: var body }
            ? (T?)JsonSerializer.Deserialize(body, typeof(T), ContractJson.Default)
            : null;

    private async Task Repeat(Func<Random, Task> request)
    {
        var random = new Random(_seeds.Next());
        while (_isRunning)
        {
            await Task.Delay(random.Next(50, 250));
            if (host.ShouldRun)
                await request(random);
        }
    }

    /// <summary>Revokes only old tokens, so that a lost one is missed. All hosts compete for the same few.</summary>
    private async Task ChangeToken(Random random)
    {
        if (_tokens is not { Count: > KeptTokens } tokens)
        {
            var tag = history.CreateTag();
            var create = new Operation(TokenKeys + tag, OperationKind.Swap, Present);
            await Write(create, HttpMethod.Post, Tokens, new CreateTokenRequest(Replaces: tag));
            return;
        }

        var (token, start) = (tokens[random.Next(KeptTokens / 3)], history.Now);
        _tokens = [];
        var revoke = new Operation(TokenKeys + token.Replaces, OperationKind.Swap, Expected: Present);
        var result = await Write(revoke, HttpMethod.Delete, $"{Tokens}/{token.Id}");
        if (result is NodeCallError { Reasons: [{ Code: RefusalCodes.TokenInvalid }] })
            history.Add(Complete(new(revoke.Key, OperationKind.Read), start));
    }

    /// <summary>Changes the holders every few seconds, because an unknown outcome can excuse any later loss.</summary>
    private Task ChangeOther(Random random) =>
        random.Next(10) switch
        {
            < 4 => ChangeNetwork(random),
            < 6 => ChangeAccess($"client{(int)history.Now.TotalSeconds / 5}", random.Next(2) == 0),
            < 8 => ReadCatalogue(),
            _ => Claim(),
        };

    /// <summary>Takes the expected value from the host's cache, which may be stale and is therefore no read.</summary>
    private async Task ChangeNetwork(Random random)
    {
        var number = random.Next(Networks);
        var (name, tag) = ($"net{number}", history.CreateTag());
        var key = NetworkKeys + name;
        if (await Get<NetworkDetail>($"v1/networks/{name}", WriteTimeout) is not { } network)
        {
            var request = DefineNetwork(name, $"10.{20 + number}.0.0/24") with { Labels = CreateLabels($"{tag}:0") };
            var create = new Operation(key, OperationKind.Swap, $"{tag}:0");

            // A host removes a new network again if it cannot attach it.
            var rollback = new Operation(key, OperationKind.Delete, Expected: $"{tag}:") { Start = history.Now };
            if (IsUnknown(await Write(create, HttpMethod.Post, "v1/networks", request)))
                history.Add(rollback with { Client = host.Name });
            return;
        }

        var (current, path) = (network.Labels[Label], $"v1/networks/{network.Id}");
        var (creation, revision) = (
            current.Split(':')[0],
            long.Parse(current.Split(':')[1], CultureInfo.InvariantCulture)
        );
        var next = $"{creation}:{revision + 1}:{tag}";
        var update = new UpdateNetworkRequest { Labels = CreateLabels(next), Revision = revision };
        await (
            random.Next(5) == 0
                ? Write(new(key, OperationKind.Delete, Expected: $"{creation}:"), HttpMethod.Delete, path)
                : Write(new(key, OperationKind.Swap, next, current), HttpMethod.Patch, path, update)
        );
    }

    /// <summary>Records a claim from time zero, because the host may have obtained the block in advance.</summary>
    private async Task Claim()
    {
        if ((await host.Workload.Join(ClaimNetwork, seconds: WriteTimeout)).Container is { } joined)
        {
            var block = Prefix.Single(Ip.Parse(joined.Address));
            history.Add(Complete(new(RegistryStreams.GetKey(block), OperationKind.Claim, host.Name), default));
        }
    }

    private async Task<bool> ListTokens(double seconds)
    {
        var start = history.Now;
        if (await Get<IReadOnlyList<TokenSummary>>(Tokens, seconds) is not { } listed)
            return false;
        var tagged = listed.Where(t => IsOwn(t.Replaces)).ToList();
        AddListing(TokenKeys, start, tagged.Select(t => (t.Replaces, Present)));
        _tokens = tagged;
        return true;
    }

    /// <summary>
    /// Reads the host's cache after a barrier. Allowing an unknown holder writes nothing, but returns only when the
    /// cache has reached the version in the registry's reply.
    /// </summary>
    private async Task<bool> ReadCatalogue()
    {
        var start = history.Now;
        if (
            await Send(HttpMethod.Delete, $"{Revoked}/barrier", null, WriteTimeout) is not NodeCallSuccess
            || await Get<IReadOnlyList<RevokedAccess>>(Revoked, WriteTimeout) is not { } revoked
            || await Get<IReadOnlyList<CreateNetworkRequest>>("v1/definitions", WriteTimeout) is not { } networks
        )
        {
            return false;
        }

        AddListing(AccessKeys, start, revoked.Where(r => IsOwn(r.Holder)).Select(r => (r.Holder, Present)));
        AddListing(
            NetworkKeys,
            start,
            networks.Where(n => n.Labels?.ContainsKey(Label) == true).Select(n => (n.Name, n.Labels![Label]))
        );
        return true;
    }

    /// <summary>A network that is re-created during a listing can appear twice. Either value is a valid read.</summary>
    private void AddListing(string keys, TimeSpan start, IEnumerable<(string Name, string Value)> items) =>
        history.AddListing(
            Complete(new(keys, OperationKind.Read), start),
            items.DistinctBy(i => i.Name).ToDictionary(i => keys + i.Name, i => i.Value)
        );

    private async Task<NodeCallResult> Write(Operation write, HttpMethod method, string path, object? body = null)
    {
        var start = history.Now;
        var result = await Send(method, path, body, WriteTimeout);
        if (result is NodeCallSuccess)
            history.Add(Complete(write, start));
        else if (IsUnknown(result))
            history.Add(Complete(write, start) with { End = null });
        else if (result is NodeCallError error)
            history.Refused.Enqueue((Complete(write, start), string.Join(' ', error.Reasons.Select(r => r.Text))));
        return result;
    }

    private Task<NodeCallResult> Send(HttpMethod method, string path, object? body, double seconds) =>
        host.Ctl.Send(method, path, body, seconds);

    /// <summary>Other steps create tokens and revoke holders too.</summary>
    private static bool IsOwn(string name) => Regex.IsMatch(name, @"^(t|client)\d+$");

    private static bool IsUnknown(NodeCallResult result) =>
        result is NodeCallUnreachable
        || (result is NodeCallError error && !error.Reasons.All(r => UnmetConditions.Contains(r.Code)));

    private async Task<T?> Get<T>(string path, double seconds)
        where T : class => Parse<T>(await Send(HttpMethod.Get, path, null, seconds));

    private Operation Complete(Operation operation, TimeSpan start) =>
        operation with
        {
            Client = host.Name,
            Start = start,
            End = history.Now,
        };

    private static Dictionary<string, string> CreateLabels(string value) => new() { [Label] = value };
}
