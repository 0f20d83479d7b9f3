using IpvlanActors.Domain.Enrolment;

namespace IpvlanActors.Runtime.Health;

/// <summary>Warns before the newest certificate of a profile expires.</summary>
public static class ProfileConditions
{
    private const int MaxListed = 5;

    public static IEnumerable<HealthCondition> Evaluate(Catalogue catalogue, DateTimeOffset now)
    {
        var expiring = CredentialRules
            .GetNewest(catalogue, now)
            .Where(credential => CredentialRules.IsExpiring(credential, now))
            .OrderBy(credential => (credential.Expires, credential.Name))
            .ToList();
        if (expiring is not [var first, ..])
            yield break;
        var others = expiring.Skip(1).Take(MaxListed - 1).Select(c => c.Name).ToList();
        yield return HealthCondition.Warning(
            HealthCodes.ProfileExpiring,
            $"profile {first.Name} expires at {first.Expires:u}"
                + (others.Count > 0 ? $", followed by {string.Join(", ", others)}" : "")
                + (expiring.Count > MaxListed ? $" and {expiring.Count - MaxListed} more" : ""),
            $"Run 'ipvlanctl access renew {first.Name}' and give the file to its holder, or run 'ipvlanctl access "
                + $"revoke {first.Name}' if it is no longer used."
        );
    }
}
