using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The shared implementation of <c>inspect</c> for networks and endpoints.</summary>
internal static class InspectCommand
{
    /// <summary>
    /// Prints the items found as one array, and a line on stderr for each unknown name. As in Docker, the array is
    /// printed even if it is empty.
    /// </summary>
    public static async Task<int> Inspect<T>(
        Session session,
        string path,
        string[] names,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, OutputTarget> render,
        string query = ""
    )
    {
        var found = new List<byte[]>();
        var code = await Session.RunForEach(names, name =>
            session.SendAndHandle(HttpMethod.Get, $"{path}/{Session.Escape(name)}{query}", null, Collect)
        );
        if (code == ExitCode.Unreachable)
            return code;
        return Math.Max(code, session.CatchInvalidResponse(() => Write(session, found, type, render)));

        int Collect(byte[] body)
        {
            found.Add(body);
            return ExitCode.Success;
        }
    }

    private static int Write<T>(
        Session session,
        List<byte[]> found,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, OutputTarget> render
    )
    {
        if (session.Template is { } template)
            session.RenderTemplate(template, found);
        else if (session.JsonUnlessTable)
            session.Out.Write(JsonText.FormatArray(found));
        else
            Render(session, found, type, render);
        return ExitCode.Success;
    }

    private static void Render<T>(
        Session session,
        List<byte[]> found,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, OutputTarget> render
    )
    {
        foreach (var body in found)
        {
            if (body != found[0])
                session.Out.WriteLine();
            render(Session.Read(body, type), session.Page);
        }
    }
}
