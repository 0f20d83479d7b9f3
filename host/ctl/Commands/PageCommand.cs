namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>page</c> command, which prints a link to the status page.</summary>
internal static class PageCommand
{
    public static Verb Build(GlobalOptions globals) =>
        new Verb(
            "page",
            "Print a link that opens the status page until ipvland restarts",
            "ipvlanctl page",
            "ipvlanctl page --format '{{.url}}'"
        )
        {
            Fields = c => c.PageLink,
        }.WithAction(globals, s => s.Show("v1/page", c => c.PageLink, Write));

    private static void Write(PageLink link, OutputTarget page)
    {
        page.Out.WriteLine(link.Url);
        page.Out.WriteLine(link.Advice);
    }
}
