using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Runtime.Health;

/// <summary>
/// Reports addresses in use on several hosts: as an error on those hosts, and as a warning elsewhere.
/// </summary>
internal static class DuplicateConditions
{
    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models) =>
        models.Duplicates.Current.Select(duplicate => new HealthCondition(
            HealthCodes.AddressDuplicated,
            duplicate.Holders.Any(e => e.Host == models.View.Current.Host.Id)
                ? HealthSeverity.Error
                : HealthSeverity.Warning,
            DirectoryListing.Describe(duplicate, models),
            "Restart all but one of these containers, so that they get new addresses."
        ));
}
