using System.CommandLine;
using IpvlanActors.Daemon.Runtimes.Kubernetes;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland clear-node-conditions</c>: removes ipvland's condition and taint from all Nodes, so that the next network
/// plugin gets pods. Exits with 0 on success, or 1 if a Node may still have them.
/// </summary>
internal static class ClearNodesCommand
{
    private const string Name = "clear-node-conditions";
    private const int MaxConcurrentNodes = 16;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    public static Command Build()
    {
        var command = new Command(
            Name,
            "Remove ipvland's condition NetworkUnavailable and its taint from all Kubernetes Nodes. The Helm chart "
                + $"runs this in a pod when it is uninstalled. Gives up after {Timeout.TotalSeconds} s."
        );
        command.SetAction((_, cancel) => Run(Console.Out, Console.Error, cancel));
        return command;
    }

    /// <returns>The errors of the Nodes that could not be changed. The other Nodes are still cleared.</returns>
    internal static async Task<IReadOnlyCollection<string>> Clear(
        KubernetesApi api,
        TextWriter output,
        CancellationToken cancel
    )
    {
        var errors = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentNodes, CancellationToken = cancel };
        await Parallel.ForEachAsync(await ListMarked(api, cancel), options, async (node, _) =>
        {
            try
            {
                if (node.HasTaint)
                    await NodeTaint.Set(api, node.Name, isTainted: false, cancel);
                if (node.HasCondition)
                    await NetworkCondition.Remove(api, node.Name, cancel);
                await output.WriteLineAsync($"cleared Node {node.Name}", CancellationToken.None);
            }
            catch (KubernetesException e) when (e.Status != System.Net.HttpStatusCode.NotFound)
            {
                errors.Enqueue(e.Message);
            }
            catch (KubernetesException)
            {
                // The Node has been deleted.
            }
        });
        return errors;
    }

    private static async Task<List<MarkedNode>> ListMarked(KubernetesApi api, CancellationToken cancel)
    {
        var (nodes, next) = (new List<MarkedNode>(), "");
        do
        {
            var page = await api.List(
                KubernetesApi.Nodes,
                next,
                n => new MarkedNode((string)n["metadata"]!["name"]!, NodeTaint.IsSet(n), NetworkCondition.IsOurs(n)),
                cancel
            );
            nodes.AddRange(page.Items.Where(node => node.HasTaint || node.HasCondition));
            next = page.Next;
        } while (next.Length > 0);

        return nodes;
    }

    private static async Task<int> Run(TextWriter output, TextWriter error, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(Timeout);
        IReadOnlyCollection<string> errors;
        try
        {
            using var api = KubernetesApi.Create(
                PodCredentials.FromEnvironment()
                    ?? throw new IOException(
                        $"{PodCredentials.Variable} is not set. Set it to the directory with a service account's "
                            + "token and ca.crt."
                    )
            );
            errors = await Clear(api, output, timeout.Token);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            errors = [e.Message];
        }
        catch (OperationCanceledException)
        {
            errors = ["stopped before all Nodes were cleared. It is safe to retry."];
        }

        foreach (var text in errors)
            await error.WriteLineAsync($"ipvland {Name}: {text}", CancellationToken.None);
        return errors.Count == 0 ? 0 : 1;
    }

    private sealed record MarkedNode(string Name, bool HasTaint, bool HasCondition);
}
