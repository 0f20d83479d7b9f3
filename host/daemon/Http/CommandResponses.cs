namespace IpvlanActors.Daemon.Http;

/// <summary>Sends the command of a route, and converts its result to a response. A refusal becomes a problem.</summary>
internal static class CommandResponses
{
    /// <summary>Shorter than the timeouts of ipvlanctl and the CNI plugin.</summary>
    private static readonly TimeSpan QueuedTimeout = TimeSpan.FromSeconds(55);

    /// <remarks>A command without a queue, such as a merge or a compaction, sets its own deadlines.</remarks>
    public static Task<Result<T>> Send<T>(this Node node, NodeCommand<T> command, CancellationToken aborted = default)
        where T : notnull =>
        node.Ask(command, command.Queue == CommandQueue.None ? Timeout.InfiniteTimeSpan : QueuedTimeout, aborted);

    public static async Task<IResult> ToResponse<T>(this Task<Result<T>> result, Func<T, IResult> respond)
        where T : notnull => (await result).Match(respond, refused => Problems.From(refused));

    public static Task<IResult> ToJson<T, TBody>(this Task<Result<T>> result, Func<T, TBody> map, int? status = null)
        where T : notnull =>
        result.ToResponse(reply => Results.Json(map(reply), ContractJson.Default, statusCode: status));

    public static Task<IResult> ToJson<T>(this Task<Result<T>> result)
        where T : notnull => result.ToJson(reply => reply);

    public static Task<IResult> ToNoContent<T>(this Task<Result<T>> result)
        where T : notnull => result.ToResponse(_ => Results.NoContent());
}
