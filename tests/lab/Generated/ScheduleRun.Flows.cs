using System.Net;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Generated.Traffic;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated;

// The checks of packets and names.
internal sealed partial class ScheduleRun
{
    public const string AllowedFlows = "allowed flows";
    public const string ForbiddenFlows = "forbidden flows";
    public const string NewlyForbiddenFlows = "newly forbidden flows";
    public const string Names = "names";

    private Dictionary<Flow, bool> PredictFlows(Dictionary<ServicePlan, Party>? holders = null) =>
        HasTraffic ? new FlowModel(_model, _conditions).Predict(holders) : [];

    /// <summary>A change is in force when its command returns, so the flows that it forbids get one attempt.</summary>
    /// <param name="earlier">The predictions before the command.</param>
    private async Task CheckNewlyForbiddenFlows(Dictionary<Flow, bool> earlier)
    {
        var forbidden = PredictFlows()
            .Where(p => !p.Value && p.Key.Size == FlowModel.SmallSize && earlier.GetValueOrDefault(p.Key, true))
            .ToList();
        Count(NewlyForbiddenFlows, forbidden.Count);
        // A short wait can miss a violation, but cannot invent one.
        foreach (var violation in SelectExamples(await _prober.Compare(forbidden, Machine.ScaleTimeout(0.1))))
            Report(violation with { Evidence = $"after '{_steps[^1]}' had returned, {violation.Evidence}" });
    }

    /// <summary>
    /// Repeats the allowed flows until each has passed once. A forbidden flow must fail on its first attempt.
    /// </summary>
    /// <param name="formerlyPending">The hosts that may still be applying a change which they had missed.</param>
    /// <returns>The predictions that packets have confirmed.</returns>
    private async Task<Dictionary<Flow, bool>> CheckTraffic(HashSet<string> formerlyPending)
    {
        var lookups = new NameModel(_model, _conditions).Predict().ToList();
        Count(Names, lookups.Count);
        var names = Require(Bound.Change, async () =>
            (await Task.WhenAll(lookups.Select(Resolver.Compare))).OfType<Violation>()
        );
        var holders = await CheckServices();
        await CheckDiscovery();
        if (HasTraffic)
            await ReadHostAddresses();
        var predictions = PredictFlows(holders);
        Count(AllowedFlows, predictions.Count(p => p.Value));
        Count(ForbiddenFlows, predictions.Count(p => !p.Value));
        Count("flows to service addresses", predictions.Count(p => p.Key.IsToService));
        var (open, leaked) = (predictions.Keys.ToList(), new List<Flow>());
        await Require(Bound.Change, async () =>
        {
            var differences = (
                await _prober.Compare(open.Select(flow => KeyValuePair.Create(flow, predictions[flow])))
            ).ToLookup(d => MayRepeat(d.Flow));
            SelectExamples(differences[false]).Where(v => !_reported.ContainsKey(v)).ToList().ForEach(Report);
            leaked.AddRange(differences[false].Select(d => d.Flow));
            open = [.. differences[true].Select(d => d.Flow)];
            return SelectExamples(differences[true]);
        });
        await names;
        foreach (var flow in open.Concat(leaked))
            predictions.Remove(flow);
        return predictions;

        bool MayRepeat(Flow flow) =>
            predictions[flow] || formerlyPending.Overlaps([flow.From.Party.Host, flow.To.Party.Host]);
    }

    /// <summary>Returns one violation of each kind for each pair of parties.</summary>
    private static IEnumerable<Violation> SelectExamples(IEnumerable<(Flow Flow, Violation Violation)> differences) =>
        differences
            .DistinctBy(d => (d.Violation.Invariant, d.Flow.From.Party, d.Flow.To.Party))
            .Select(d => d.Violation);

    /// <summary>Reads the addresses that hosts have in networks with host_access.</summary>
    private async Task ReadHostAddresses()
    {
        foreach (var host in Members.Where(m => m.Responds))
        {
            var addresses = _model.Machines.Find(m => m.Name == host.Name)!.Addresses;
            var wanted = FindOwnContainers(host)
                .SelectMany(c => c.Networks)
                .Where(n => _model.Find(n)?.IsOn("host_access") == true)
                .ToHashSet();
            await Require("blocked", Bound.Change, async () =>
            {
                var endpoints = (await host.Ctl.Endpoints())
                    .Where(e => e.Name == "@host" && wanted.Contains(e.Network))
                    .ToList();
                addresses.RemoveAll(a => a.Network.Length > 0);
                addresses.AddRange(
                    endpoints.SelectMany(e => e.Addresses.Select(a => (e.Network, IPAddress.Parse(a.Split('/')[0]))))
                );
                return
                    endpoints.Count < wanted.Count && _conditions.MustWork(host) && !_model.Outdated.Contains(host.Name)
                    ? $"{host.Name} has no address in a network with host_access"
                    : null;
            });
        }
    }
}
