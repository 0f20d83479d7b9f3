using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Networks;

/// <summary>Classifies the changes of the options that protect a network's containers.</summary>
public static class Protection
{
    private static readonly ImmutableArray<NetworkOption> Options = [PolicyOption.Option, EncryptionOption.Option];

    /// <summary>Returns the protection that a network keeps, because its new definition does not mention it.</summary>
    public static IEnumerable<NetworkOption> FindOmitted(
        ImmutableSortedDictionary<string, string> current,
        ImmutableSortedDictionary<string, string> definition
    ) => Options.Where(o => o.GetValue(current) != o.Default && o.GetRawValue(definition) is null);

    /// <summary>Returns whether a <see cref="SpecChange"/> may stop traffic that was admitted before.</summary>
    public static bool Withdraws(string subject, string? before, string? after) =>
        subject == PolicyOption.Option.Key ? after == PolicyOption.Closed
        : subject == EncryptionOption.Option.Key ? after == "on"
        : subject == NetworkOptions.HostAccess.Key ? before == "true"
        : subject == NatAllowOption.Option.Key && before?.Split(',').Except(after?.Split(',') ?? []).Any() == true;
}
