using System.Globalization;
using System.Text;

namespace IpvlanActors.Daemon.Config;

/// <summary>A setting read from a file.</summary>
/// <param name="Path">The full dotted name.</param>
/// <param name="Text">The value, or null for a list.</param>
/// <param name="Line">The 1-based line on which the value starts.</param>
internal sealed record FileSetting(string Path, string? Text, IReadOnlyList<string> Items, int Line);

/// <summary>
/// Parses HOCON, including JSON, and records the line of each setting. Unlike Akka's parser, it also accepts a comma
/// after a bracket, and rejects truncated files.
/// </summary>
internal sealed class HoconReader
{
    private const string Triple = "\"\"\"";
    private const int MostReferences = 20;
    private const string NotInKeys = "=:{}[],+#";
    private const char End = '\0';

    /// <summary>Delimiters that mark a substitution until all settings have been parsed.</summary>
    private const char From = '\u0001',
        To = '\u0002';

    private readonly string _text;
    private readonly Dictionary<string, FileSetting> _settings = new(StringComparer.Ordinal);
    private int _at;
    private int _line = 1;

    private HoconReader(string text) => _text = text.TrimStart('\uFEFF').ReplaceLineEndings("\n");

    /// <returns>The settings. If a name is repeated, the last value wins.</returns>
    /// <exception cref="HoconException">The text is invalid or uses unsupported syntax.</exception>
    public static IReadOnlyCollection<FileSetting> Read(string text)
    {
        var reader = new HoconReader(text);
        reader.SkipBlanks();
        if (reader.Take('{'))
        {
            reader.Fields("", opened: reader._line);
            reader.SkipBlanks();
        }
        else
        {
            reader.Fields("", opened: null);
        }

        return reader.Peek() == End
            ? [.. reader._settings.Values.Select(reader.Resolve)]
            : throw reader.Wrong($"unmatched '{reader.Peek()}'. Remove it, or add the opening bracket");
    }

    /// <param name="opened">The line of the opening brace, or null if the fields extend to the end of the file.</param>
    private void Fields(string path, int? opened)
    {
        while (true)
        {
            SkipBlanks(andCommas: true);
            switch (Peek())
            {
                case End when opened is { } line:
                    throw Unended(line);
                case End:
                    return;
                case '}' when opened is not null:
                    _at++;
                    return;
                case '}' or ']':
                    return;
                default:
                    Field(path);
                    break;
            }
        }
    }

    private void Field(string path)
    {
        var key = Key();
        var name = path.Length == 0 ? key : $"{path}.{key}";
        SkipBlanks();
        var isMore = Peek() == '+';
        if (isMore)
            _at++;
        if (Peek() is '=' or ':')
            _at++;
        else if (Peek() != '{' || isMore)
            throw Wrong($"{name} has no value. Use '{name} = VALUE'");
        SkipBlanks();
        var line = _line;
        if (Take('{'))
        {
            Fields(name, line);
        }
        else if (Take('['))
        {
            var items = List(name, line);
            if (isMore && _settings.TryGetValue(name, out var before))
                items.InsertRange(0, before.Items);
            _settings[name] = new(name, null, items, line);
        }
        else
        {
            _settings[name] = new(name, Value(name), [], line);
        }
    }

    private string Key()
    {
        var key = new StringBuilder();
        while (true)
        {
            if (Peek() == '"')
            {
                key.Append(Quoted());
                continue;
            }

            if (Peek() == End || NotInKeys.Contains(Peek(), StringComparison.Ordinal) || char.IsWhiteSpace(Peek()))
                break;
            key.Append(_text[_at++]);
        }

        return key.ToString() switch
        {
            "include" => throw Wrong("'include' is not supported. Copy the included settings into this file"),
            "" => throw Wrong($"expected a setting name, but found '{Peek()}'"),
            var found => found,
        };
    }

    private List<string> List(string name, int opened)
    {
        var items = new List<string>();
        while (true)
        {
            SkipBlanks(andCommas: true);
            switch (Peek())
            {
                case End:
                    throw Unended(opened);
                case ']':
                    _at++;
                    return items;
                case '{' or '[':
                    throw Wrong($"{name} must be a list of strings, without nested lists or objects");
                default:
                    items.Add(Value(name));
                    break;
            }
        }
    }

    /// <summary>Reads quoted and unquoted text, keeping inner spaces, up to a line end, comma or bracket.</summary>
    private string Value(string name)
    {
        var (value, kept) = (new StringBuilder(), 0);
        while (true)
        {
            switch (Peek())
            {
                case '"':
                    value.Append(Quoted());
                    kept = value.Length;
                    break;
                case End or '\n' or ',' or '}' or ']' or '#':
                case '/' when IsComment():
                    return value.ToString(0, kept);
                case '{' or '[':
                    throw Wrong($"unexpected bracket in the value of {name}. Put the value in quotes");
                case '$' when _text.AsSpan(_at).StartsWith("${"):
                    value.Append(Reference());
                    kept = value.Length;
                    break;
                default:
                    value.Append(_text[_at++]);
                    if (!char.IsWhiteSpace(value[^1]))
                        kept = value.Length;
                    break;
            }
        }
    }

    private string Reference()
    {
        var end = _text.IndexOf('}', _at);
        if (end < 0)
            throw Unended(_line);
        var name = _text[(_at + 2)..end].Trim();
        _at = end + 1;
        return From + name + To;
    }

    /// <summary>
    /// Resolves substitutions from the file's settings or the environment. A ? marks one as optional.
    /// </summary>
    private FileSetting Resolve(FileSetting setting)
    {
        return setting with
        {
            Text = setting.Text is null ? null : In(setting.Text, 0),
            Items = [.. setting.Items.Select(i => In(i, 0))],
        };

        string In(string text, int depth)
        {
            while (text.IndexOf(From) is >= 0 and var from)
            {
                var to = text.IndexOf(To, from);
                var name = text[(from + 1)..to];
                var found = _settings.GetValueOrDefault(name.TrimStart('?'))?.Text
                    ?? Environment.GetEnvironmentVariable(name.TrimStart('?'));
                if (found is null && name[0] != '?')
                    throw new HoconException($"{setting.Path} refers to {name}, which is not set", setting.Line);
                if (depth > MostReferences)
                    throw new HoconException($"{setting.Path} refers to itself", setting.Line);
                text = text[..from] + In(found ?? "", depth + 1) + text[(to + 1)..];
            }

            return text;
        }
    }

    private string Quoted()
    {
        var opened = _line;
        if (_text.AsSpan(_at).StartsWith(Triple))
        {
            var from = _at + Triple.Length;
            var end = _text.IndexOf(Triple, from, StringComparison.Ordinal);
            if (end < 0)
                throw Unended(opened);
            while (end + Triple.Length < _text.Length && _text[end + Triple.Length] == '"')
                end++; // In a longer run of quotes, the last three close the string.
            _line += _text.AsSpan(from, end - from).Count('\n');
            _at = end + Triple.Length;
            return _text[from..end];
        }

        var text = new StringBuilder();
        for (_at++; Peek() is not (End or '\n'); _at++)
        {
            switch (_text[_at])
            {
                case '"':
                    _at++;
                    return text.ToString();
                case '\\':
                    _at++;
                    text.Append(Escaped());
                    break;
                default:
                    text.Append(_text[_at]);
                    break;
            }
        }

        throw Unended(opened);
    }

    private char Escaped()
    {
        switch (Peek())
        {
            case '"' or '\\' or '/':
                return _text[_at];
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
                when _at + 4 < _text.Length
                    && ushort.TryParse(_text.AsSpan(_at + 1, 4), NumberStyles.HexNumber, null, out var code):
                _at += 4;
                return (char)code;
            default:
                throw Wrong($"invalid escape sequence '\\{Peek()}'. Write a backslash as \\\\");
        }
    }

    private char Peek() => _at < _text.Length ? _text[_at] : End;

    private bool Take(char c)
    {
        if (Peek() != c)
            return false;
        _at++;
        return true;
    }

    private bool IsComment() => Peek() == '#' || _text.AsSpan(_at).StartsWith("//");

    private void SkipBlanks(bool andCommas = false)
    {
        for (; _at < _text.Length; _at++)
        {
            if (_text[_at] == '\n')
            {
                _line++;
            }
            else if (IsComment())
            {
                while (_at + 1 < _text.Length && _text[_at + 1] != '\n')
                    _at++;
            }
            else if (!char.IsWhiteSpace(_text[_at]) && !(andCommas && _text[_at] == ','))
            {
                return;
            }
        }
    }

    private static HoconException Unended(int opened) =>
        new(
            $"the bracket or quote opened on line {opened} is not closed, or the file is truncated",
            opened
        );

    private HoconException Wrong(string why) => new(why, _line);
}

/// <param name="line">The 1-based line number.</param>
internal sealed class HoconException(string message, int line) : Exception(message)
{
    public int Line => line;
}
