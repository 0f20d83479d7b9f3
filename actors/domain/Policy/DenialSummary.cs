namespace IpvlanActors.Domain.Policy;

/// <summary>Replaces a host's records of many addresses outside the cluster with one per container and port.</summary>
public static class DenialSummary
{
    /// <summary>The number of addresses up to which each keeps its own record.</summary>
    public const int MaxAddresses = 16;

    private const int ShortestIpv4Prefix = 16;
    private const int ShortestIpv6Prefix = 48;

    /// <summary>Returns the records in the order in which to keep them: those between containers first.</summary>
    public static List<Denial> Summarize(IEnumerable<Denial> records, AddressScopes scopes)
    {
        var groups = records.GroupBy(d => GetKey(d, scopes)).ToList();
        return
        [
            .. groups
                .SelectMany(g => Summarize(g.Key.Kind, [.. g], scopes), (g, denial) => (g.Key.Kind, Denial: denial))
                .OrderBy(d => (d.Kind != DenialKind.Connection, d.Denial.Summary.Length == 0, d.Denial.Idle))
                .Select(d => d.Denial),
        ];
    }

    private static (DenialKind Kind, bool IsAudit, Ip Container, PortRange Port, EndpointId? Recorder) GetKey(
        Denial denial,
        AddressScopes scopes
    )
    {
        var kind =
            denial.Kind != DenialKind.Connection ? denial.Kind
            : IsOutside(denial.Source) ? DenialKind.Clients
            : IsOutside(denial.Destination) ? DenialKind.Servers
            : DenialKind.Connection;
        return kind switch
        {
            DenialKind.Clients => (kind, denial.IsAudit, denial.Destination, denial.Port, GetReceiver()),
            DenialKind.Servers => (kind, denial.IsAudit, denial.Source, denial.Port, GetReceiver()),
            DenialKind.SourceAddress => (kind, denial.IsAudit, denial.Destination, denial.Port, denial.Recorder),
            _ => default,
        };

        bool IsOutside(Ip address) => scopes.Match(Prefix.Single(address)).Any();

        // Several containers can receive the same multicast packet.
        EndpointId? GetReceiver() => denial.Destination.IsMulticast ? denial.Recorder : null;
    }

    private static List<Denial> Summarize(DenialKind kind, List<Denial> records, AddressScopes scopes)
    {
        // The kernel summarizes by itself once its set for single addresses is full.
        var overflows = records.FindAll(d => d.Kind is DenialKind.Clients or DenialKind.Servers);
        var singles = records.FindAll(d => d.Kind is DenialKind.Connection or DenialKind.SourceAddress);
        var addresses = singles.Select(d => kind == DenialKind.Servers ? d.Destination : d.Source).ToHashSet();
        if (kind == DenialKind.Connection || (addresses.Count <= MaxAddresses && overflows.Count == 0))
            return records;
        if (addresses.Count <= MaxAddresses)
            return [.. singles, Combine(overflows, Selector.Outside, 0)];
        var prefix = GetCommonPrefix(addresses);
        var isNarrow =
            prefix.Length >= (prefix.Family == IpFamily.V4 ? ShortestIpv4Prefix : ShortestIpv6Prefix)
            && scopes.Match(prefix).Any();
        var selector =
            overflows.Count > 0 ? Selector.Outside
            : isNarrow ? Selector.For(prefix)
            : kind == DenialKind.SourceAddress ? Selector.Any
            : addresses.All(a => scopes.Match(Prefix.Single(a)).Contains(Selector.Internet)) ? Selector.Internet
            : Selector.Outside;
        return [Combine(records, selector, addresses.Count)];

        Denial Combine(List<Denial> parts, Selector summary, int count) =>
            parts.MinBy(d => d.Idle)! with
            {
                Kind = kind,
                Summary = summary.Text,
                SummaryCount = count,
                Packets = parts.Sum(d => d.Packets),
            };
    }

    private static Prefix GetCommonPrefix(HashSet<Ip> addresses)
    {
        var (prefix, last) = (Prefix.Single(addresses.Min()), addresses.Max());
        while (!prefix.Contains(last))
            prefix = Prefix.Create(prefix.First, prefix.Length - 1);
        return prefix;
    }
}
