using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Config;

/// <summary>A setting read from a file.</summary>
/// <param name="Path">The full dotted name.</param>
/// <param name="Text">The value, or null for a list.</param>
/// <param name="Line">The 1-based line on which the value starts.</param>
internal sealed record FileSetting(string Path, string? Text, IReadOnlyList<string> Items, int Line)
{
    /// <summary>The previous assignment of the same name, or null.</summary>
    public FileSetting? Earlier { get; init; }

    public bool HasQuotedText { get; init; }

    /// <inheritdoc cref="SettingValue.HasUnquotedText"/>
    public bool HasUnquotedText { get; init; }

    /// <inheritdoc cref="SettingValue.IsFailedAppend"/>
    public bool IsFailedAppend { get; init; }
}

/// <summary>
/// Parses HOCON, including JSON, and records the line of each setting. Unlike Akka's parser, it also accepts a comma
/// after a bracket, and rejects truncated files.
/// </summary>
internal sealed partial class HoconReader
{
    /// <summary>The maximum length of a full dotted name. It also limits the nesting of blocks.</summary>
    public const int MaxNameLength = 255;

    /// <summary>The maximum number of assignments, blocks and list items in a file.</summary>
    public const int MaxValues = 10_000;

    private const int QuotedNameLength = 60;
    private const string TripleQuote = "\"\"\"";
    private const string KeyDelimiters = "=:{}[],+#";
    private const char End = '\0';

    private readonly string _text;
    private readonly Dictionary<string, FileSetting> _settings = [with(StringComparer.Ordinal)];
    private int _position;
    private int _line = 1;
    private int _values;

    private HoconReader(string text) => _text = text.ReplaceLineEndings("\n");

    /// <returns>The settings. If a name is repeated, the last value wins.</returns>
    /// <exception cref="HoconException">The text is invalid or uses unsupported syntax.</exception>
    public static IReadOnlyCollection<FileSetting> Read(string text)
    {
        var reader = new HoconReader(text);
        reader.SkipWhitespace();
        if (reader.TryConsume('{'))
        {
            reader.ReadFields("", openingLine: reader._line);
            reader.SkipWhitespace();
        }
        else
        {
            reader.ReadFields("", openingLine: null);
        }

        return reader.Peek() == End
            ? new HoconSubstitutions(reader._settings).ResolveAll()
            : throw reader.SyntaxError($"unmatched '{reader.Peek()}'. Remove it, or add the opening bracket");
    }

    /// <param name="openingLine">
    /// The line of the opening brace, or null if the fields extend to the end of the file.
    /// </param>
    private void ReadFields(string path, int? openingLine)
    {
        while (true)
        {
            SkipWhitespace(skipCommas: true);
            switch (Peek())
            {
                case End when openingLine is { } line:
                    throw UnterminatedError(line);
                case End:
                    return;
                case '}' when openingLine is not null:
                    _position++;
                    return;
                case '}' or ']':
                    return;
                default:
                    ReadField(path);
                    break;
            }
        }
    }

    private void ReadField(string path)
    {
        var key = ReadKey();
        var name = path.Length == 0 ? key : $"{path}.{key}";
        if (name.Length > MaxNameLength)
        {
            throw SyntaxError(
                $"the name {name[..QuotedNameLength]}... exceeds the limit of {MaxNameLength} characters, including "
                    + "its enclosing blocks. Check for a missing '}'"
            );
        }

        CountValue();
        SkipWhitespace();
        var isAppend = Peek() == '+';
        if (isAppend)
            _position++;
        if (Peek() is '=' or ':')
            _position++;
        else if (Peek() != '{' || isAppend)
            throw SyntaxError($"{name} has no value. Use '{name} = VALUE'");
        var keyLine = _line;
        SkipWhitespace();
        var (line, earlier) = (_line, _settings.GetValueOrDefault(name));
        if (line > keyLine && IsEndOfField(path))
        {
            _settings[name] = new(name, "", [], keyLine);
        }
        else if (TryConsume('{'))
        {
            ReadFields(name, line);
        }
        else if (TryConsume('['))
        {
            var (items, before) = (ReadList(name, line), isAppend ? earlier : null);
            _settings[name] = new(name, null, [.. before?.Items ?? [], .. items.Select(i => i.Text!)], line)
            {
                HasUnquotedText = items.Exists(i => i.HasUnquotedText),
                IsFailedAppend = before is { Text.Length: > 0 } or { IsFailedAppend: true },
            };
        }
        else
        {
            _settings[name] = ReadValue(name) with
            {
                Earlier = earlier,
                IsFailedAppend = isAppend && earlier is { Text.Length: > 0 } or { Items.Count: > 0 },
            };
        }
    }

    /// <summary>
    /// Returns whether the current line starts another field or closes the object, so that the previous field is empty.
    /// Otherwise the line holds that field's value, as JSON allows.
    /// </summary>
    private bool IsEndOfField(string path)
    {
        if (Peek() is End or '}' or ',')
            return true;
        var field = FieldStart().Match(_text, _position);
        // A colon without a space is more likely part of a value, such as 10.0.0.1:4053 or fd00::1.
        return field.Success
            && (
                !field.Groups["colon"].Success
                || SettingCatalog.Find($"{path}.{field.Groups["key"]}".TrimStart('.')) is not null
            );
    }

    [GeneratedRegex("""\G(?<key>(?>(?:[\w.-]|"[^"\n]*")+))(?>\s*)(\+?=|\{|:(?=[\s"{\[])|(?<="\s*):|(?<colon>:))""")]
    private static partial Regex FieldStart();

    private string ReadKey()
    {
        if (Peek() == ';')
            throw SyntaxError("unexpected ';'. Remove it, or start a comment with #");
        var key = new StringBuilder();
        while (true)
        {
            if (Peek() == '"')
            {
                key.Append(ReadQuoted());
                continue;
            }

            if (Peek() == End || KeyDelimiters.Contains(Peek(), StringComparison.Ordinal) || char.IsWhiteSpace(Peek()))
                break;
            key.Append(_text[_position++]);
        }

        return key.ToString() switch
        {
            "include" => throw SyntaxError("'include' is not supported. Copy the included settings into this file"),
            "" => throw SyntaxError($"expected a setting name, but found '{Peek()}'"),
            var found => found,
        };
    }

    private List<FileSetting> ReadList(string name, int openingLine)
    {
        var items = new List<FileSetting>();
        while (true)
        {
            SkipWhitespace(skipCommas: true);
            switch (Peek())
            {
                case End:
                    throw UnterminatedError(openingLine);
                case ']':
                    _position++;
                    return items;
                case '{' or '[':
                    throw SyntaxError($"{name} must be a list of strings, without nested lists or objects");
                default:
                    CountValue();
                    items.Add(ReadValue(name));
                    break;
            }
        }
    }

    /// <summary>Reads quoted and unquoted text, keeping inner spaces, up to a line end, comma or bracket.</summary>
    private FileSetting ReadValue(string name)
    {
        var (value, trimmedLength) = (new StringBuilder(), 0);
        var (line, hasQuoted, hasUnquoted, hasSubstitution) = (_line, false, false, false);
        while (true)
        {
            switch (Peek())
            {
                case '"':
                    value.Append(ReadQuoted());
                    (trimmedLength, hasQuoted) = (value.Length, true);
                    break;
                case End or '\n' or ',' or '}' or ']' or '#':
                case '/' when IsComment():
                    return new(name, value.ToString(0, trimmedLength), [], line)
                    {
                        HasQuotedText = hasQuoted,
                        HasUnquotedText = hasUnquoted || (hasSubstitution && !hasQuoted),
                    };
                case '{' or '[':
                    throw SyntaxError($"unexpected bracket in the value of {name}. Put the value in quotes");
                case '$' when _text.AsSpan(_position).StartsWith("${"):
                    value.Append(ReadSubstitution());
                    (trimmedLength, hasSubstitution) = (value.Length, true);
                    break;
                default:
                    value.Append(_text[_position++]);
                    if (!char.IsWhiteSpace(value[^1]))
                        (trimmedLength, hasUnquoted) = (value.Length, true);
                    break;
            }
        }
    }

    private string ReadSubstitution()
    {
        var end = _text.IndexOf('}', _position);
        if (end < 0)
            throw UnterminatedError(_line);
        var name = _text[(_position + 2)..end].Trim();
        if (name.Length == 0)
            throw SyntaxError("empty substitution. Use ${NAME} with a setting or an environment variable");
        _position = end + 1;
        return HoconSubstitutions.Mark(name);
    }

    private string ReadQuoted()
    {
        var openingLine = _line;
        if (_text.AsSpan(_position).StartsWith(TripleQuote))
        {
            var from = _position + TripleQuote.Length;
            var end = _text.IndexOf(TripleQuote, from, StringComparison.Ordinal);
            if (end < 0)
                throw UnterminatedError(openingLine);
            while (end + TripleQuote.Length < _text.Length && _text[end + TripleQuote.Length] == '"')
                end++; // In a longer run of quotes, the last three close the string.
            _line += _text.AsSpan(from, end - from).Count('\n');
            _position = end + TripleQuote.Length;
            return _text[from..end];
        }

        var text = new StringBuilder();
        for (_position++; Peek() is not (End or '\n'); _position++)
        {
            switch (_text[_position])
            {
                case '"':
                    _position++;
                    return text.ToString();
                case '\\':
                    _position++;
                    text.Append(ReadEscape());
                    break;
                default:
                    text.Append(_text[_position]);
                    break;
            }
        }

        throw UnterminatedError(openingLine);
    }

    private char ReadEscape()
    {
        switch (Peek())
        {
            case '"' or '\\' or '/':
                return _text[_position];
            case 'n':
                return '\n';
            case 't':
                return '\t';
            case 'r':
                return '\r';
            case 'b':
                return '\b';
            case 'f':
                return '\f';
            case 'u'
                when _position + 4 < _text.Length
                    && ushort.TryParse(_text.AsSpan(_position + 1, 4), NumberStyles.HexNumber, null, out var code):
                _position += 4;
                return (char)code;
            default:
                throw SyntaxError($"invalid escape sequence '\\{Peek()}'. Write a backslash as \\\\");
        }
    }

    private void CountValue()
    {
        if (++_values > MaxValues)
            throw SyntaxError($"the file exceeds the limit of {MaxValues} values here. Remove the repeated ones");
    }

    private char Peek() => _position < _text.Length ? _text[_position] : End;

    private bool TryConsume(char c)
    {
        if (Peek() != c)
            return false;
        _position++;
        return true;
    }

    private bool IsComment() => Peek() == '#' || _text.AsSpan(_position).StartsWith("//");

    private void SkipWhitespace(bool skipCommas = false)
    {
        for (; _position < _text.Length; _position++)
        {
            if (_text[_position] == '\n')
            {
                _line++;
            }
            else if (IsComment())
            {
                while (_position + 1 < _text.Length && _text[_position + 1] != '\n')
                    _position++;
            }
            else if (!char.IsWhiteSpace(_text[_position]) && !(skipCommas && _text[_position] == ','))
            {
                return;
            }
        }
    }

    private static HoconException UnterminatedError(int openingLine) =>
        new($"the bracket or quote opened on line {openingLine} is not closed, or the file is truncated", openingLine);

    private HoconException SyntaxError(string reason) => new(reason, _line);
}

/// <param name="line">The 1-based line number.</param>
internal sealed class HoconException(string message, int line) : Exception(message)
{
    public int Line => line;
}
