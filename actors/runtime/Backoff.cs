namespace IpvlanActors.Runtime;

/// <summary>Computes retry delays that keep hosts from retrying in step.</summary>
public static class Backoff
{
    /// <summary>Doubles the delay for each failure, up to the maximum, and adds jitter.</summary>
    public static TimeSpan GetDelay(int failures, TimeSpan initial, TimeSpan maximum) =>
        AddJitter(initial * Math.Min(Math.Pow(2, failures), maximum / initial));

    /// <summary>Lengthens a delay by up to a quarter.</summary>
    public static TimeSpan AddJitter(TimeSpan delay) => delay * (1 + (Random.Shared.NextDouble() / 4));
}
