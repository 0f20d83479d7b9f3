using System.Text;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Daemon.Logging;

/// <summary>Escapes control characters in everything that ipvland writes to stdout or stderr.</summary>
internal sealed class EscapingWriter(TextWriter inner) : TextWriter(inner.FormatProvider)
{
    public override Encoding Encoding => inner.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => inner.Write(PrintableText.Escape(value ?? ""));

    /// <summary>Uses a single write, so that lines from stdout and stderr do not interleave.</summary>
    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Flush() => inner.Flush();
}
