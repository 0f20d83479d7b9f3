using static IpvlanActors.Runtime.HealthCondition;

namespace IpvlanActors.Runtime.Health;

/// <summary>Reports a health problem when a check that prevents duplicate addresses cannot run.</summary>
internal static class SafetyConditions
{
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models)
    {
        var report = models.Kernel.Current;
        if (report.ScanRefusal is { } refusal)
        {
            yield return Error(HealthCodes.SurveyFailed, refusal.Text);
        }
        else if (report.Failure is { } cause)
        {
            yield return Error(
                HealthCodes.ReconcileFailed,
                $"failed to compare the kernel's state with the journal ({cause}), so drift is not being repaired",
                "See 'journalctl -u ipvland'. The node retries automatically."
            );
        }

        foreach (var ((network, _), failure) in models.ProbeFailures.Current)
        {
            if (models.View.Current.Networks.GetValueOrDefault(network)?.Spec is { } spec)
                yield return ProbeFailed(spec.Name, failure.Cause);
        }
    }

    public static HealthCondition ProbeFailed(string network, string cause) =>
        Error(
            HealthCodes.AddressProbeFailed,
            $"duplicate address detection cannot run on network {network} ({cause}), so this host will not reuse "
                + "addresses previously owned by another host",
            "Make sure that the parent link is up and that ipvland may use AF_PACKET and CAP_NET_RAW, then retry."
        );
}
