using IpvlanActors.Client;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Tests.Service;

/// <summary>
/// <c>service FOLDER NAME ADDRESS:PORT...</c> connects to a cluster with certificate NAME from a folder created by
/// <c>ipvland certs</c>, prints the endpoint events of every host, and runs the following commands from stdin.
/// <code>
/// create SUBNET        join HOST NETNS NAME        remove HOST NAME        contact
/// </code>
/// </summary>
internal static class Program
{
    private const string Network = "service_net";

    public static async Task Main(string[] args)
    {
        var (folder, name) = (args[0], args[1]);
        await using var client = IpvlanClient.Connect(
            new()
            {
                Contacts = args[2..],
                Credentials = MeshCredentials.Load($"{folder}/ca.pem", $"{folder}/{name}.pem", $"{folder}/{name}.key"),
                Timeout = TimeSpan.FromMinutes(2),
            }
        );
        using var stop = new CancellationTokenSource();
        var followers = (await client.Cluster())
            .Hosts.Select(h => Follow(client.On(h.Name), h.Name, stop.Token))
            .ToList();
        WriteLine($"follows {followers.Count} hosts");
        while (await Console.In.ReadLineAsync() is { } line)
            await ExecuteAndReport(client, line.Split(' '));

        await stop.CancelAsync();
        await Task.WhenAll(followers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task ExecuteAndReport(IpvlanClient client, string[] arguments)
    {
        try
        {
            WriteLine(await Execute(client, arguments));
        }
        catch (Exception e) when (e is IpvlanRefusedException or TimeoutException)
        {
            WriteLine($"failed: {e.Message}");
        }
    }

    private static async Task<string> Execute(IpvlanClient client, string[] arguments)
    {
        switch (arguments)
        {
            case ["create", var subnet]:
                var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
                var created = await client.CreateNetwork(new(Network) { Subnets = [subnet], Options = options });
                return $"created {created.Name}";
            case ["join", var host, var netns, var name]:
                var joined = await client.On(host).JoinEndpoint(new(Network, netns) { Name = name });
                return $"joined {name} {joined.Addresses[0]}";
            case ["remove", var host, var name]:
                return $"removed {(await client.On(host).RemoveEndpoint(name)).Name}";
            case ["contact"]:
                return $"talks to {(await client.Cluster()).Self.Name}";
            default:
                return $"unknown: {string.Join(' ', arguments)}";
        }
    }

    private static async Task Follow(IpvlanClient host, string name, CancellationToken stop)
    {
        var endpoints = new Dictionary<string, EndpointInfo>();
        await foreach (
            var update in host.Follow(new() { Events = FollowFrom.Beginning, Kinds = [ItemKind.Endpoint] }, stop)
        )
        {
            foreach (var journalEvent in update.Events.Where(e => e.EndpointId.Length > 0))
                WriteLine($"{name} event {journalEvent.SequenceNr} {journalEvent.Name} of {journalEvent.EndpointId}");
            if (update.EventsReset)
                WriteLine($"{name} has another journal");
            if (update.StateReset)
                endpoints.Clear();
            foreach (var change in update.State)
            {
                if (change.Value is EndpointInfo endpoint)
                    endpoints[change.Key] = endpoint;
                else
                    endpoints.Remove(change.Key);
            }

            if ((update.StateReset || update.State.Count > 0) && !update.More)
            {
                var all = endpoints.Values.Select(e => $"{e.Name} {e.State}").Order(StringComparer.Ordinal);
                WriteLine($"{name} has {(endpoints.Count == 0 ? "nothing" : string.Join(", ", all))}");
            }
        }
    }

    /// <summary>Writes a complete line. Safe to call from concurrent tasks.</summary>
    private static void WriteLine(string line)
    {
        lock (Console.Out)
        {
            Console.Out.WriteLine(line);
            Console.Out.Flush();
        }
    }
}
