namespace IpvlanActors.Ctl.Output;

/// <summary>An output target. Only terminals have a width and colours, because scripts parse files and pipes.</summary>
/// <param name="Width">The maximum width, or null for no limit.</param>
/// <param name="NoTruncate">Whether to disable all truncation, including that of IDs.</param>
internal sealed record OutputTarget(TextWriter Out, int? Width = null, bool Colours = false, bool NoTruncate = false);
