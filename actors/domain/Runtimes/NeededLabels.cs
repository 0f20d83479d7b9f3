using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Runtimes;

/// <summary>
/// Lists the labels that rules and service addresses name, as <c>KEY=VALUE</c>. A runtime's other labels may be
/// secrets, so they are neither journaled nor sent to other hosts.
/// </summary>
public static class NeededLabels
{
    private static readonly ConditionalWeakTable<Catalogue, IReadOnlySet<string>> Known = [];

    public static IReadOnlySet<string> Of(Catalogue catalogue) => Known.GetValue(catalogue, Find);

    private static HashSet<string> Find(Catalogue catalogue) =>
        [
            .. catalogue
                .Policy.Rules.Where(text => text.Contains('=', StringComparison.Ordinal))
                .Select(AllowRule.Parse)
                .OfType<AllowRule>()
                .SelectMany(rule => new[] { rule.From.Member, rule.To.Member })
                .Concat(
                    catalogue.Networks.Values.SelectMany(n => ServiceAddressOption.GetAll(n.Spec), (_, s) => s.Member)
                )
                .OfType<string>()
                .Where(NameSyntax.IsLabel),
        ];
}
