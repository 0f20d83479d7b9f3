namespace IpvlanActors.Netlink.Routes;

/// <summary>Adds and deletes the host's routes, hundreds in one system call.</summary>
internal sealed class RouteOps(NetlinkConnection connection)
{
    public void Run(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        var requests = new List<RouteRequest>(ops.Length);
        for (var i = 0; i < ops.Length; i++)
        {
            if (TryPrepare(i, ops[i], out var request))
            {
                requests.Add(request);
            }
            else
            {
                results[i] = Errno.Fault(
                    Errno.ENODEV,
                    KernelText.Format(ops[i]),
                    $"link {request.Route.Device} not found"
                );
            }
        }

        var failures = new NetlinkFailure?[requests.Count];
        connection.Host.Batch([.. requests], Encode, failures);
        for (var i = 0; i < failures.Length; i++)
        {
            if (failures[i] is { } failure)
                results[requests[i].Slot] = failure.ToFault(KernelText.Format(ops[requests[i].Slot]));
        }
    }

    private bool TryPrepare(int slot, KernelOp op, out RouteRequest request)
    {
        if (op is DeleteRoute delete)
        {
            request = new(slot, delete.Route, 0, IsDelete: true);
            return true;
        }

        var route = ((AddRoute)op).Route;
        var index = route.Device is { } device ? connection.IndexOf(device) : 0;
        request = new(slot, route, index, IsDelete: false);
        return index != 0 || route.Device is null;
    }

    private static void Encode(ref NetlinkWriter writer, uint sequence, in RouteRequest request)
    {
        if (request.IsDelete)
            RouteMessages.Delete(ref writer, sequence, request.Route);
        else
            RouteMessages.Add(ref writer, sequence, request.Route, request.LinkIndex);
    }

    private readonly record struct RouteRequest(int Slot, Route Route, int LinkIndex, bool IsDelete);
}
