namespace IpvlanActors.Domain.Listings;

/// <summary>
/// A column of an ipvlanctl table. <c>--format</c> and <c>--filter</c> reach every field of a row, with or without one.
/// </summary>
/// <param name="Field">The JSON field to display.</param>
/// <param name="AllowedValues">The allowed values if they form a fixed set.</param>
public sealed record Column(string Header, string Field, params IReadOnlyList<string> AllowedValues)
{
    /// <summary>A field that tables show instead of <see cref="Field"/>, unless the row lacks it.</summary>
    public string? PreferredField { get; init; }

    /// <summary>Whether tables omit the column if its field is null, false or empty in every row.</summary>
    public bool IsOptional { get; init; }
}
