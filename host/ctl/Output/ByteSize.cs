using System.Globalization;

namespace IpvlanActors.Ctl.Output;

/// <summary>Formats sizes with three digits and decimal units, as <c>docker stats</c> does.</summary>
internal static class ByteSize
{
    private static readonly string[] Units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

    public static string Format(double bytes)
    {
        var unit = 0;
        for (; bytes >= 999.5; unit++)
            bytes /= 1000;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{(unit == 0 ? Math.Round(bytes) : bytes):G3}{Units[unit]}"
        );
    }
}
