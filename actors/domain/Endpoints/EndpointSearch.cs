namespace IpvlanActors.Domain.Endpoints;

/// <summary>Selects the current and former endpoints that have an address or a name.</summary>
/// <param name="Text">An IP or MAC address, a prefix, a name, or 12 or more digits of an ID.</param>
/// <param name="At">Selects only endpoints that held their addresses at this time. Null selects all.</param>
public sealed record EndpointSearch(string Text, DateTimeOffset? At = null, int Limit = EndpointSearch.DefaultLimit)
{
    public const int DefaultLimit = 100;
    public const int MaxLimit = 1000;

    /// <summary>Fits a Kubernetes namespace, a slash and a pod name.</summary>
    private const int MaxTextLength = 320;

    /// <summary>Extends <see cref="At"/> to the period that ends at this time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The times at which an endpoint must have existed. It is unbounded without <see cref="At"/>.</summary>
    public TimeRange Period => new(At, Until ?? At);

    /// <summary>The prefix to search in, or null if the text is something else.</summary>
    public Prefix? Prefix =>
        Text.Contains('/', StringComparison.Ordinal) && Addressing.Prefix.TryParseExact(Text, out var prefix)
            ? prefix
            : null;

    /// <summary>The address to search for, or null if the text is a name.</summary>
    public Ip? Address => Ip.TryParse(Text, out var address) ? address : null;

    /// <summary>The MAC address to search for, or null if the text is something else.</summary>
    public string? Mac => Text.Contains(':', StringComparison.Ordinal) ? MacAddresses.Normalize(Text) : null;

    /// <summary>The text in lower case if it may be a container or endpoint ID, or null.</summary>
    public string? Id =>
        Text.Length >= EndpointNames.ShortIdLength && Text.All(char.IsAsciiHexDigit) ? Text.ToLowerInvariant() : null;

    /// <summary>Returns the reason why the search is invalid, or null if it is valid.</summary>
    public Refusal? Validate()
    {
        if (string.IsNullOrWhiteSpace(Text) || Text.Length > MaxTextLength)
        {
            return new(
                RefusalCodes.RequestInvalid,
                $"the address or name is blank or too long ({Text.Length} characters, maximum {MaxTextLength})."
            );
        }

        if (Address is null && Prefix is null && Mac is null && ResemblesAddress)
        {
            return new(
                RefusalCodes.AddressInvalid,
                $"invalid address '{Text}'. Specify one address without a prefix length or port, such as 10.1.0.9, or "
                    + "a whole prefix, such as 10.1.0.0/24."
            );
        }

        if (Until is not null && !(At <= Until))
            return new(RefusalCodes.RequestInvalid, "the period has no start, or ends before it starts.");

        return Limit is < 1 or > MaxLimit
            ? new(RefusalCodes.RequestInvalid, $"limit={Limit} must be an integer from 1 to {MaxLimit}.")
            : null;
    }

    /// <summary>
    /// Returns whether an event gives its endpoint the address or name, so that the endpoint is worth replaying. Other
    /// events may contain the same text, for example as a caller or a network.
    /// </summary>
    public bool MayMatch(EndpointEvent @event)
    {
        if (Address is not null || Prefix is not null)
        {
            return @event is EndpointCreated or EndpointAutoconfigured or EndpointReaddressed or ServiceAddressTaken
                && !(Period.Until < @event.Stamp.At);
        }

        return (Id ?? Mac) is not null || EndpointRecord.HadName([@event], Text);
    }

    /// <summary>Summarizes one endpoint's events, or returns null if the endpoint does not match.</summary>
    public EndpointRecord? Match(IReadOnlyList<EndpointEvent> events) =>
        Until is null && Prefix is null
            ? MatchExactly(events)
            : Narrow(events).Select(search => search.MatchExactly(events)).FirstOrDefault(record => record is not null);

    /// <summary>Summarizes an endpoint of an unreachable host, or returns null if it does not match.</summary>
    public EndpointRecord? MatchLastKnown(DirectoryEntry entry, DateTimeOffset lostAt)
    {
        ImmutableArray<Ip> addresses = [.. entry.AllAddresses.Select(a => a.Address)];
        var record = new EndpointRecord(entry.Endpoint, entry.Network, entry.Name, addresses, lostAt, Stamp.Unknown)
        {
            Name = entry.DisplayName,
            Runtime = entry.Names.Runtime,
            ContainerId = entry.Names.ContainerId,
            RuntimeNetwork = entry.Names.Network,
            Mac = entry.Mac,
            State = EndpointRecord.LastKnown,
        };
        return
            addresses.Any(a => a == Address || Prefix?.Contains(a) == true)
            || HasId(record)
            || record.Mac == Mac
            || entry.Names.MatchesInScope(Text, entry.Name)
            ? record
            : null;
    }

    /// <summary>Like <see cref="Match"/>, but with a record for each period of holding a service address.</summary>
    public IEnumerable<EndpointRecord> MatchAll(IReadOnlyList<EndpointEvent> events)
    {
        var takes = events.OfType<ServiceAddressTaken>().Where(taken => taken.Address == Address).ToList();
        if (takes.Count == 0)
            return Match(events) is { } record ? [record] : [];
        return takes
            .Where(taken => !(taken.Stamp.At > Period.Until))
            .Select(taken => new EndpointSearch(Text, taken.Stamp.At).MatchExactly(events))
            .OfType<EndpointRecord>()
            .Where(period => !(At > period.Until))
            .DistinctBy(period => period.From)
            .Reverse();
    }

    /// <summary>Returns the searches for one address or name at one time that stand for this one.</summary>
    private IEnumerable<EndpointSearch> Narrow(IReadOnlyList<EndpointEvent> events)
    {
        var prefix = Address is { } address ? Addressing.Prefix.Single(address) : Prefix;
        var starts = prefix is { } wanted
            ? AddressPeriod
                .Read(events)
                .Where(period => wanted.Contains(period.Address))
                .OrderByDescending(period => period.From)
                .Select(period => (Text: period.Address.ToString(), period.From))
            : events.Take(1).Select(created => (Text, From: created.Stamp.At));
        return starts
            .Where(start => !(start.From > Period.Until))
            .Select(start => new EndpointSearch(start.Text, At < start.From ? start.From : At));
    }

    private EndpointRecord? MatchExactly(IReadOnlyList<EndpointEvent> events)
    {
        // If the clock was set back, an endpoint can end before it starts.
        if (
            EndpointRecord.Create(events) is not { } record
            || At < record.From
            || (At > record.Until && At > record.From)
        )
        {
            return null;
        }
        record = AddressHistory.KeepFixedAddresses(record, events);
        if (Address is { } address && !record.Addresses.Contains(address))
            return AddressHistory.FindPeriod(record, events, address, At);
        var isMatch = Address is not null || HasId(record) || record.Mac == Mac || EndpointRecord.HadName(events, Text);
        return isMatch ? AddressHistory.AddAddresses(record, events, At) : null;
    }

    private bool ResemblesAddress =>
        Text.Contains(':', StringComparison.Ordinal)
        || (Text.Count(c => c == '.') >= 2 && Text.All(c => char.IsAsciiDigit(c) || c is '.' or '/'));

    private bool HasId(EndpointRecord record) =>
        Id is { } id
        && (
            record.Endpoint.Value.StartsWith(id, StringComparison.Ordinal)
            || id[..EndpointNames.ShortIdLength] == record.ContainerId
        );
}

/// <summary>The result of an <see cref="EndpointSearch"/> in one journal.</summary>
/// <param name="Records">The matching endpoints, newest first.</param>
public sealed record EndpointMatches(ValueList<EndpointRecord> Records)
{
    /// <summary>Whether older matches exceeded the limit.</summary>
    public bool HasMore { get; init; }

    /// <summary>The time up to which compaction has deleted removed endpoints, or null if it never ran.</summary>
    public DateTimeOffset? CompactedUntil { get; init; }

    /// <summary>When the journal was restored or copied, if that may have lost events of the searched time.</summary>
    public DateTimeOffset? RestoredAt { get; init; }

    /// <summary>Whether the host's clock was set, so that the matches may be those of another time.</summary>
    public bool HasClockStep { get; init; }

    /// <summary>Whether an endpoint that may match has events that cannot be decoded.</summary>
    public bool HasUnreadable { get; init; }
}
