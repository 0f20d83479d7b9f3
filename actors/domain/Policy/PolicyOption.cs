namespace IpvlanActors.Domain.Policy;

/// <summary>Declares and validates the <c>policy</c> option.</summary>
public static class PolicyOption
{
    public const string Open = "open";
    public const string Audit = "audit";
    public const string Closed = "closed";

    public static NetworkOption Option { get; } =
        new(
            "policy",
            "Whether connections to and from the network need a rule: no (open), yes (closed), or only in the "
                + "records of 'ipvlanctl policy denied' (audit)"
        )
        {
            Effect = ChangeEffect.Immediate,
            Values = [Open, Audit, Closed],
            Default = Open,
        };

    public static string GetValue(NetworkSpec? spec) => spec is null ? Open : Option.GetValue(spec.Options);

    /// <summary>Whether a definition goes from open to audit or closed, or from audit to closed.</summary>
    public static bool IsTightened(NetworkSpec? current, NetworkSpec next) =>
        IsStricter(GetValue(next), GetValue(current));

    internal static bool IsStricter(string value, string other) =>
        (other, value) is (Open, Audit or Closed) or (Audit, Closed);

    internal static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options, ParentChoice parents)
    {
        if (parents.InContainer && Option.GetValue(options) != Open)
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Option.Format(options)}: with parent_in=container, the container could send through "
                    + "the parent instead. Remove one of the two options."
            );
        }
    }
}
