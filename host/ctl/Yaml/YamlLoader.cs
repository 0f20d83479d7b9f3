using SharpYaml;
using SharpYaml.Events;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>
/// Builds a tree with line numbers from SharpYaml's events, and resolves aliases and merge keys. It limits nesting and
/// the expanded size, because a few lines of nested aliases can expand to gigabytes.
/// </summary>
internal sealed class YamlLoader
{
    public const int MaxDepth = 32;
    public const int MaxExpandedSize = YamlText.MaxBytes;

    /// <summary>Limits the memory of the tree and of its errors. 1 MiB of networks as JSON has fewer values.</summary>
    public const int MaxValues = 300_000;

    private readonly Dictionary<string, YamlNode> _anchors = [with(StringComparer.Ordinal)];
    private readonly IParser _parser;
    private readonly List<FileError> _errors;

    /// <summary>The total size of the mappings that merge keys have copied.</summary>
    private long _mergedSize;

    /// <summary>The number of keys and values so far, with all aliases expanded.</summary>
    private int _count;

    private YamlLoader(IParser parser, List<FileError> errors) => (_parser, _errors) = (parser, errors);

    /// <returns>The file's only document, or null after adding an error.</returns>
    public static YamlNode? Load(string text, List<FileError> errors)
    {
        using var reader = new StringReader(text);
        var loader = new YamlLoader(Parser.CreateParser(reader), errors);
        try
        {
            return loader.ReadStream();
        }
        catch (InvalidDataException)
        {
            return null; // Stop has added the error.
        }
        catch (YamlException e)
        {
            // The message starts with the positions: "(Lin: 1, Col: 2, Chr: 9) - (Lin: 1, Col: 2, Chr: 9): cause".
            var cause = e.Message.Split("): ", 2)[^1].TrimEnd('.');
            errors.Add(new(e.Start.Line + 1, $"invalid YAML: {cause}. Check the indentation and the quotes."));
            return null;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or OverflowException)
        {
            // SharpYaml throws these for some malformed anchors, tags and escapes.
            errors.Add(new((loader._parser.Current?.End.Line ?? 0) + 1, "invalid YAML at or after this line."));
            return null;
        }
    }

    private YamlNode? ReadStream()
    {
        YamlNode? root = null;
        while (_parser.MoveNext())
        {
            if (_parser.Current is not DocumentStart)
                continue;
            var document = Read(Next(), depth: 1);
            if (document is YamlScalar { IsNull: true })
                continue;
            if (root is not null)
                throw Stop(document.Line, "the file has a second YAML document. Put everything in one document.");
            root = document;
        }

        return root ?? throw Stop(0, "the file is empty. It must have a 'networks:' or 'allow:' section.");
    }

    private YamlNode Read(ParsingEvent start, int depth)
    {
        var line = start.Start.Line + 1;
        if (depth > MaxDepth)
            throw Stop(line, $"values are nested more than {MaxDepth} levels deep. Reduce the nesting.");
        if (start is AnchorAlias alias)
        {
            var target = _anchors.GetValueOrDefault(alias.Value)
                ?? throw Stop(line, $"alias *{alias.Value} is undefined. Define &{alias.Value} completely before it.");
            CountValues(target.Count, line);
            return target;
        }

        var countBefore = _count;
        CountValues(1, line);
        var properties = (NodeEvent)start;
        var tag = string.IsNullOrEmpty(properties.Tag) ? null : properties.Tag;
        YamlNode node = start switch
        {
            Scalar s => new YamlScalar(line, s.Value, s.Style == ScalarStyle.Plain && tag is null)
            {
                Size = s.Value.Length + 1,
            },
            SequenceStart => ReadSequence(line, depth),
            _ => ReadMapping(line, depth),
        };
        CheckSize(node.Size, line);
        node = node with { Tag = tag, Count = _count - countBefore };
        if (!string.IsNullOrEmpty(properties.Anchor))
            _anchors[properties.Anchor] = node;
        return node;
    }

    private YamlSequence ReadSequence(int line, int depth)
    {
        var items = new List<YamlNode>();
        while (Next() is var next and not SequenceEnd)
            items.Add(Read(next, depth + 1));
        return new(line, items) { Size = 1 + items.Sum(i => i.Size) };
    }

    private YamlMapping ReadMapping(int line, int depth)
    {
        var entries = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        var inherited = new List<YamlEntry>();
        while (Next() is var next and not MappingEnd)
        {
            var (key, value) = (Read(next, depth + 1), Read(Next(), depth + 1));
            if (key is not YamlScalar name)
            {
                _errors.Add(new(key.Line, "a key must be text. Quote it if it starts with '{' or '['."));
            }
            else if (name is { IsPlain: true, Text: "<<" })
            {
                inherited.AddRange(ReadMerge(value, key.Line));
            }
            else if (!entries.TryAdd(name.Text, new(key.Line, name.Text, value)))
            {
                var first = entries[name.Text].Line;
                _errors.Add(new(key.Line, $"'{name.Text}' is already set on line {first}. Remove one of the two."));
            }
        }

        // The mapping's own keys take precedence, followed by the merged mappings in order.
        foreach (var entry in inherited)
            entries.TryAdd(entry.Key, entry);
        return new(line, [.. entries.Values]) { Size = 1 + entries.Values.Sum(e => e.Key.Length + e.Value.Size) };
    }

    private IEnumerable<YamlEntry> ReadMerge(YamlNode value, int line)
    {
        _mergedSize += value.Size;
        CheckSize(_mergedSize, line);
        var sources = value is YamlSequence sequence ? sequence.Items : [value];
        if (sources.Any(s => s is not YamlMapping))
            _errors.Add(new(line, "'<<' must refer to a mapping or a list of mappings, such as '<<: *defaults'."));
        return sources.OfType<YamlMapping>().SelectMany(m => m.Entries);
    }

    private void CountValues(int count, int line)
    {
        _count += count;
        if (_count > MaxValues)
        {
            throw Stop(
                line,
                $"the file and its aliases expand to more than {MaxValues} keys and values. Split the file."
            );
        }
    }

    private void CheckSize(long size, int line)
    {
        if (size > MaxExpandedSize)
            throw Stop(line, $"aliases expand to more than {MaxExpandedSize} characters. Use fewer aliases.");
    }

    private ParsingEvent Next() =>
        _parser.MoveNext() && _parser.Current is { } next ? next : throw Stop(0, "the file ends unexpectedly.");

    /// <summary>Adds an error and returns the exception that ends parsing.</summary>
    private InvalidDataException Stop(int line, string text)
    {
        _errors.Add(new(line, text));
        return new(text);
    }
}
