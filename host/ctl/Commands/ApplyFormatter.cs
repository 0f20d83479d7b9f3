namespace IpvlanActors.Ctl.Commands;

/// <summary>Formats the result of <c>apply</c> as a diff followed by a summary.</summary>
internal static class ApplyFormatter
{
    public static void Write(ApplyReply reply, OutputTarget page)
    {
        foreach (var network in reply.Networks.Where(n => n.Action != "none"))
        {
            var sign = network.Action switch
            {
                "create" => '+',
                "remove" => '-',
                _ => '~',
            };
            WriteLine(page, "", sign, $"network {network.Name}");
            foreach (var change in network.Changes)
                WriteChange(page, change);
        }

        var (create, update, remove, same) = (Count("create"), Count("update"), Count("remove"), Count("none"));
        page.Out.WriteLine(
            reply.DryRun
                ? $"Dry run: {create} to create, {update} to update, {remove} to remove, {same} unchanged."
                : $"{create} created, {update} updated, {remove} removed, {same} unchanged."
        );

        int Count(string action) => reply.Networks.Count(n => n.Action == action);
    }

    private static void WriteChange(OutputTarget page, NetworkChangeDetail change)
    {
        var (sign, value) = change switch
        {
            { Before: null } => ('+', change.After),
            { After: null } => ('-', change.Before),
            _ => ('~', $"{change.Before} -> {change.After}"),
        };
        var note = change.Effect == "new-endpoints" ? " (new endpoints only)" : "";
        WriteLine(page, "    ", sign, $"{change.Subject}: {value}{note}");
    }

    private static void WriteLine(OutputTarget page, string indent, char sign, string text)
    {
        var line = $"{indent}{sign} {Table.Sanitize(text)}";
        var severity = sign switch
        {
            '+' => StateSeverity.Good,
            '-' => StateSeverity.Bad,
            _ => StateSeverity.Warning,
        };
        page.Out.WriteLine(page.Colours ? StateColours.Colourize(line, severity) : line);
    }
}
