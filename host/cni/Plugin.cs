using System.Net;
using System.Text;
using IpvlanActors.Api;
using IpvlanActors.Cni.Node;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni;

/// <summary>
/// Handles one CNI invocation by translating it to node requests. It is stateless and leaves all decisions to the node.
/// </summary>
internal sealed class Plugin
{
    /// <summary>The kubelet reports its node as NotReady if the runtime's status takes 30 s.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(10);

    private readonly CniEnvironment _environment;
    private readonly Configuration _configuration;
    private readonly CniInvocation _call;
    private readonly string _socket;
    private readonly NodeApi _node;

    private Plugin(CniEnvironment environment, Configuration configuration, CniInvocation call)
    {
        (_environment, _configuration, _call) = (environment, configuration, call);
        _socket = configuration.ResolveSocketPath(environment.Variable("IPVLAND_SOCKET"));
        var timeout = call.Command == "STATUS" ? StatusTimeout : environment.RequestTimeout;
        _node = new(new NodeSocket(_socket, timeout, Caller));
    }

    /// <summary>
    /// The caller's name, sent to ipvland in an HTTP header. Includes the validated container ID, except for GC and
    /// STATUS, which have no container.
    /// </summary>
    private string Caller =>
        _call.ContainerId.Length > 0
            ? $"{CniConventions.Caller}, container {_call.ContainerId}"
            : CniConventions.Caller;

    private string Network => _configuration.Network;

    private string Endpoint => Attachment.GetEndpointName(_configuration, _call.ContainerId, _call.IfName);

    private DelegatedIpamPlugin? Ipam =>
        _configuration.DelegatedIpamType.Length > 0 ? new(_configuration, _call) : null;

    /// <returns>The exit code.</returns>
    public static int Run(CniEnvironment environment)
    {
        var version = Configuration.LatestVersion;
        try
        {
            var call = CniInvocation.Read(environment.Variable);
            if (call.Command == "VERSION")
            {
                CniResultWriter.WriteVersions(environment.Output);
                return 0;
            }

            var configuration = Configuration.Read(
                BoundedInputReader.Read(environment.Input, "the network configuration on stdin")
            );
            if (Configuration.SupportedVersions.Contains(configuration.Version))
                version = configuration.Version;
            new Plugin(environment, configuration, call).Dispatch();
            return 0;
        }
        catch (CniException e)
        {
            CniResultWriter.WriteError(environment.Output, version, e);
            return 1;
        }
        catch (Exception e)
        {
            // The runtime expects every failure as a JSON error object.
            CniResultWriter.WriteError(
                environment.Output,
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

    private void Dispatch()
    {
        switch (_call.Command)
        {
            case "ADD":
                _configuration.Validate(Configuration.OldestVersion, _call.Command);
                Add();
                break;
            case "DEL":
                _configuration.Validate(Configuration.OldestVersion, _call.Command);
                Delete();
                break;
            case "CHECK":
                _configuration.Validate("0.4.0", _call.Command);
                Check();
                break;
            case "STATUS":
                _configuration.Validate("1.1.0", _call.Command);
                Status();
                break;
            case "GC":
                _configuration.Validate("1.1.0", _call.Command);
                CollectGarbage();
                break;
        }
    }

    private void Add()
    {
        var expected = ExpectedNetwork.Read(_configuration);
        var bandwidth = RequestedBandwidth.Read(_configuration);
        var ips = Ipam is null ? RequestedIps.Read(_configuration, _call.Args) : new RequestedIps([]);
        var mac = RequestedMac.Read(_configuration, _call.Args, () => HasOwnMacs(expected));
        if (_configuration.Root.Get("bcqueuelen") is not null)
            Warn("bcqueuelen has no effect. Links have the kernel's default queue for broadcasts");
        var ipam = Ipam;
        var ipamResult =
            ipam is not null ? AllocateAddresses(ipam)
            : _configuration.UsesPreviousAddresses ? CniIpamResult.Read(_configuration.Previous!.Value, "prevResult")
            : null;
        try
        {
            WriteResult(Join(expected, ips, ipamResult, bandwidth, mac), ipamResult);
        }
        catch
        {
            ipam?.Run("DEL", ignoreErrors: true);
            throw;
        }
    }

    private bool HasOwnMacs(ExpectedNetwork expected) =>
        NetworkOptionKeys.HasOwnMacs(expected.Options.GetValueOrDefault)
        || (!_configuration.IsCreatedOnFirstUse && _node.GetNetwork(Network, Netavark.ClusterNetwork.Read).HasOwnMacs);

    /// <summary>
    /// Runs the IPAM plugin's ADD, and DEL after a failure or an unusable result, since it may have allocated an
    /// address.
    /// </summary>
    private static CniIpamResult AllocateAddresses(DelegatedIpamPlugin ipam)
    {
        try
        {
            return CniIpamResult.Read(ipam.Add(), ipam.Name);
        }
        catch
        {
            ipam.Run("DEL", ignoreErrors: true);
            throw;
        }
    }

    private EndpointDetail Join(
        ExpectedNetwork expected,
        RequestedIps ips,
        CniIpamResult? ipamResult,
        EndpointBandwidth? bandwidth,
        string? mac
    )
    {
        var request = new JoinEndpointRequest(Network, _call.Netns, Endpoint, IfName: _call.IfName)
        {
            Addresses = ipamResult is not null
                ? RequestedIps.From(ipamResult.Ips.Select(i => i.Address)).Ips
                : ips.CombineWithRangeSets(expected.Ipam.Sets),
            Wish = expected.ToWantedNetwork(ipamResult),
            MustBeNew = true,
            Names = CniNames.Read(_call),
            DefaultRoute = _configuration.ProvidesDefaultRoute,
            Bandwidth = bandwidth,
            MacAddress = mac,
            Publish = RequestedPorts.Read(_configuration),
            Routes = ipamResult is not null
                ? IpamRouteFilter.Apply(ipamResult, Warn).FormatRoutes()
                : expected.Ipam.Routes?.Select(r => r.ToString()).ToList(),
        };
        var joined = _configuration.IsBandwidthOptional ? JoinWithEnforceableLimits(request) : Join(request);
        if (ips.Ips.Count == 0)
            WarnIfOutsideRanges(joined, expected.Ipam.Ranges);
        return joined;
    }

    private void WarnIfOutsideRanges(EndpointDetail joined, IReadOnlyList<string> ranges)
    {
        if (ranges.Count == 0 || !ranges.All(r => IPNetwork.TryParse(r, out _)))
            return;
        foreach (var address in joined.Addresses.Select(a => IPAddress.Parse(a.Split('/')[0])))
        {
            var own = ranges
                .Select(r => IPNetwork.Parse(r))
                .Where(r => r.BaseAddress.AddressFamily == address.AddressFamily)
                .ToList();
            if (own.Count > 0 && !own.Exists(r => r.Contains(address)))
            {
                Warn(
                    $"{address} is outside the configured range, because network {joined.Network} has a different "
                        + "one. Change it with 'ipvlanctl network update'"
                );
            }
        }
    }

    /// <summary>Omits the limits that the node refuses, and records that in a label for its health report.</summary>
    private EndpointDetail JoinWithEnforceableLimits(JoinEndpointRequest request)
    {
        foreach (var (limits, omitted) in request.Bandwidth is { } all ? RequestedBandwidth.GetFallbacks(all) : [])
        {
            try
            {
                return Join(request);
            }
            catch (CniException e) when (e.Reason is "bandwidth-invalid" or "kernel-lacks")
            {
                Warn($"retrying with fewer bandwidth limits: {e.Message}");
                var names = request.Names! with { Labels = [$"{CniConventions.UnenforcedBandwidthLabel}={omitted}"] };
                request = request with { Bandwidth = limits, Names = names };
            }
        }

        return Join(request);
    }

    private EndpointDetail Join(JoinEndpointRequest request)
    {
        try
        {
            return _node.Join(request);
        }
        catch (CniException e)
            when (e.Reason == "port-invalid"
                && request.Publish?.Any(PortRules.NamesAddress) == false
                && request.Wish?.Like.Options?.ContainsKey("nat") != true
            )
        {
            // The pod starts without its ports, unless they name an address or the configuration sets "nat".
            Warn($"portMappings has no effect: {e.Message}");
            return Join(request with { Publish = null });
        }
        catch (CniException e) when (e.IsOutcomeUnknown)
        {
            Remove(); // the join may have succeeded
            throw;
        }
    }

    /// <summary>
    /// Writes the result. An invalid prevResult is only detected here and fails the ADD, so the endpoint is rolled
    /// back.
    /// </summary>
    private void WriteResult(EndpointDetail joined, CniIpamResult? ipamResult)
    {
        try
        {
            CniResultWriter.WriteAddResult(_environment.Output, _configuration, joined, ipamResult);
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
        Ipam?.Run("DEL", ignoreErrors: false);
    }

    private void Remove() => DeferredEndpointRemover.Remove(_node, _socket, Network, Endpoint);

    private void Check()
    {
        if (_configuration.Previous is not { } previous)
            throw new CniException(CniCode.InvalidConfiguration, "CHECK requires prevResult, the result of ADD");
        Ipam?.Run("CHECK", ignoreErrors: false);
        var expected = ExpectedNetwork.Read(_configuration, isCheck: true);
        var endpoint = _node.CheckEndpoint(
            Endpoint,
            new CheckRequest(Network) { Wish = expected.ToWantedNetwork(null) }
        );
        PreviousResult.Compare(previous, endpoint, _call);
    }

    /// <summary>
    /// Fails only if running containers are affected too. containerd reports any failure as NetworkReady=false, which
    /// makes the node NotReady, and Kubernetes then evicts its pods.
    /// </summary>
    private void Status()
    {
        try
        {
            var expected = ExpectedNetwork.Read(_configuration);
            _node.CheckNetwork(
                Network,
                new CheckRequest(Network) { Wish = expected.ToWantedNetwork(null), Addresses = expected.Ipam.Sets }
            );
        }
        catch (CniException e) when (e.Reason is "parent-missing" or "parent-down" or "network-degraded")
        {
            throw new CniException(CniCode.LimitedConnectivity, e.Message, e.Details);
        }
        catch (CniException e)
        {
            Warn($"no container can be added: {e.Message}");
        }

        Ipam?.Run("STATUS", ignoreErrors: false);
    }

    /// <summary>
    /// Removes this configuration's endpoints that the runtime does not list. It continues after a failure, and runs
    /// the IPAM plugin's GC even if the node is down.
    /// </summary>
    private void CollectGarbage()
    {
        var valid = PreviousResult
            .ReadValidAttachments(_configuration)
            .Select(a => Attachment.GetEndpointName(_configuration, a.Container, a.IfName))
            .Where(name => name.Length <= InputLimits.MaxEndpointNameLength) // Others cannot exist, and waste memory.
            .ToHashSet();
        var errors = new List<CniException>();
        IEnumerable<string> existing = [];
        Try(() => existing = ListEndpoints(), errors);
        foreach (var endpoint in existing.Where(e => Attachment.BelongsTo(_configuration, e) && !valid.Contains(e)))
            Try(() => _node.Remove(endpoint, Network), errors);
        Ipam?.Run("GC", ignoreErrors: false);
        if (errors is [var only])
            throw only;
        if (errors is [var first, ..])
        {
            throw new CniException(
                first.Code,
                $"failed to remove {errors.Count} attachments: {first.Message}",
                first.Details
            );
        }
    }

    /// <summary>Lists the network's endpoints, and those of this configuration in networks that it shares.</summary>
    private List<string> ListEndpoints() =>
        [
            .. _node.ListEndpoints(Network),
            .. (_configuration.IsCreatedOnFirstUse ? _node.ListEndpoints("") : [])
                .Select(e => Attachment.GetRequestedName(_configuration, e))
                .OfType<string>(),
        ];

    private void Warn(string text) =>
        _environment.Warnings.Write(Encoding.UTF8.GetBytes($"ipvland: {PrintableText.Escape(text)}\n"));

    private static void Try(Action step, List<CniException> errors)
    {
        try
        {
            step();
        }
        catch (CniException e)
        {
            errors.Add(e);
        }
    }
}
