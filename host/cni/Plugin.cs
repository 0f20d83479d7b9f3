using IpvlanActors.Cni.Node;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni;

/// <summary>
/// Handles one CNI invocation by translating it to node requests. It is stateless and leaves all decisions to the node.
/// </summary>
internal sealed class Plugin
{
    private readonly Surroundings _around;
    private readonly Configuration _configuration;
    private readonly Call _call;
    private readonly string _socket;
    private readonly NodeApi _node;

    private Plugin(Surroundings around, Configuration configuration, Call call)
    {
        (_around, _configuration, _call) = (around, configuration, call);
        _socket = configuration.SocketOr(around.Variable("IPVLAND_SOCKET"));
        _node = new(new NodeSocket(_socket, around.Patience, Asker));
    }

    /// <summary>
    /// The caller, sent in an HTTP header. GC and STATUS have no container; other commands have validated its ID.
    /// </summary>
    private string Asker => _call.ContainerId.Length > 0 ? $"CNI, container {_call.ContainerId}" : "CNI";

    private string Network => _configuration.Network;

    private string Endpoint => Attachment.Name(_configuration, _call.ContainerId, _call.IfName);

    private Delegate? Ipam => _configuration.ForeignIpam.Length > 0 ? new(_configuration, _call) : null;

    /// <returns>The exit code.</returns>
    public static int Run(Surroundings around)
    {
        var version = Configuration.Newest;
        try
        {
            var call = Call.Read(around.Variable);
            if (call.Command == "VERSION")
            {
                Results.Versions(around.Output);
                return 0;
            }

            var configuration = Configuration.Read(Input.Read(around.Input, "the network configuration on stdin"));
            if (Configuration.Versions.Contains(configuration.Version))
                version = configuration.Version;
            new Plugin(around, configuration, call).Do();
            return 0;
        }
        catch (CniException e)
        {
            Results.Error(around.Output, version, e);
            return 1;
        }
        catch (Exception e)
        {
            // The runtime expects every failure as a JSON error object.
            Results.Error(
                around.Output,
                version,
                new(
                    CniCode.Other,
                    $"internal error in ipvland ({e.GetType().Name}). Check that the configuration is valid Unicode. "
                        + "If it is, please report this as a bug"
                )
            );
            return 1;
        }
    }

    private void Do()
    {
        switch (_call.Command)
        {
            case "ADD":
                _configuration.MustBe("0.3.1", _call.Command);
                Add();
                break;
            case "DEL":
                _configuration.MustBe("0.3.1", _call.Command);
                Delete();
                break;
            case "CHECK":
                _configuration.MustBe("0.4.0", _call.Command);
                Check();
                break;
            case "STATUS":
                _configuration.MustBe("1.1.0", _call.Command);
                Status();
                break;
            case "GC":
                _configuration.MustBe("1.1.0", _call.Command);
                CollectGarbage();
                break;
        }
    }

    private void Add()
    {
        var wish = ExpectedNetwork.Read(_configuration);
        var bandwidth = RequestedBandwidth.Read(_configuration);
        var ips = Ipam is null ? RequestedIps.Read(_configuration, _call.Args) : new RequestedIps([]);
        var ipam = Ipam;
        var given =
            ipam is not null ? GivenBy(ipam)
            : _configuration.TakesPreviousAddresses ? GivenAddresses.Read(_configuration.Previous!.Value, "prevResult")
            : null;
        try
        {
            Tell(Join(wish, ips, given, bandwidth), given);
        }
        catch
        {
            ipam?.Run("DEL", mayFail: true);
            throw;
        }
    }

    /// <summary>
    /// Runs the IPAM plugin's ADD, and DEL after a failure or an unusable result, since it may have allocated an
    /// address.
    /// </summary>
    private static GivenAddresses GivenBy(Delegate ipam)
    {
        try
        {
            return GivenAddresses.Read(ipam.Add(), ipam.Name);
        }
        catch
        {
            ipam.Run("DEL", mayFail: true);
            throw;
        }
    }

    private EndpointDetail Join(
        ExpectedNetwork wish,
        RequestedIps ips,
        GivenAddresses? given,
        EndpointBandwidth? bandwidth
    )
    {
        var request = new JoinEndpointRequest(Network, _call.Netns, Endpoint, IfName: _call.IfName)
        {
            Addresses = given is not null
                ? RequestedIps.Of(given.Ips.Select(i => i.Address)).Ips
                : ips.Beside(wish.Ipam.Sets),
            Wish = wish.ToWanted(given),
            MustBeNew = true,
            DefaultRoute = _configuration.BringsDefaultRoute,
            Bandwidth = bandwidth,
            Routes = given is not null ? given.RouteTexts() : wish.Ipam.Routes?.Select(r => r.ToString()).ToList(),
        };
        try
        {
            return _node.Join(request);
        }
        catch (CniException e) when (e.IsUnsure)
        {
            Remove(); // the join may have succeeded
            throw;
        }
    }

    /// <summary>
    /// Writes the result. An invalid prevResult is only detected here and fails the ADD, so the endpoint is rolled
    /// back.
    /// </summary>
    private void Tell(EndpointDetail joined, GivenAddresses? given)
    {
        try
        {
            Results.Added(_around.Output, _configuration, joined, given);
        }
        catch
        {
            Remove();
            throw;
        }
    }

    private void Delete()
    {
        Remove();
        Ipam?.Run("DEL", mayFail: false);
    }

    private void Remove() => LaterRemoval.Remove(_node, _socket, Network, Endpoint);

    private void Check()
    {
        if (_configuration.Previous is not { } previous)
            throw new CniException(CniCode.InvalidConfiguration, "CHECK requires prevResult, the result of ADD");
        Ipam?.Run("CHECK", mayFail: false);
        var wish = ExpectedNetwork.Read(_configuration, isCheck: true);
        var endpoint = _node.CheckEndpoint(Endpoint, new CheckRequest(Network) { Wish = wish.ToWanted(null) });
        PreviousResult.Compare(previous, endpoint, _call);
    }

    private void Status()
    {
        try
        {
            var wish = ExpectedNetwork.Read(_configuration);
            _node.CheckNetwork(
                Network,
                new CheckRequest(Network) { Wish = wish.ToWanted(null), Addresses = wish.Ipam.Sets }
            );
        }
        catch (CniException why)
        {
            throw Refusals.ToStatus(why);
        }

        Ipam?.Run("STATUS", mayFail: false);
    }

    /// <summary>
    /// Removes this configuration's endpoints that the runtime does not list. It continues after a failure, and runs
    /// the IPAM plugin's GC even if the node is down.
    /// </summary>
    private void CollectGarbage()
    {
        var valid = PreviousResult
            .ValidAttachments(_configuration)
            .Select(a => Attachment.Name(_configuration, a.Container, a.IfName))
            .ToHashSet();
        var failed = new List<CniException>();
        IEnumerable<string> there = [];
        Try(() => there = _node.Endpoints(Network), failed);
        foreach (var endpoint in there.Where(e => Attachment.IsOf(_configuration, e) && !valid.Contains(e)))
            Try(() => _node.Remove(endpoint, Network), failed);
        Ipam?.Run("GC", mayFail: false);
        if (failed is [var only])
            throw only;
        if (failed is [var first, ..])
        {
            throw new CniException(
                first.Code,
                $"failed to remove {failed.Count} attachments: {first.Message}",
                first.Details
            );
        }
    }

    private static void Try(Action step, List<CniException> failed)
    {
        try
        {
            step();
        }
        catch (CniException e)
        {
            failed.Add(e);
        }
    }
}
