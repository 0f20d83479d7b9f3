using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Ctl.Output;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The shared implementation of <c>inspect</c> for networks and endpoints.</summary>
internal static class Inspecting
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
        Action<T, Page> draw
    )
    {
        var found = new List<byte[]>();
        var code = await Session.Each(names, name =>
            session.Ask(HttpMethod.Get, $"{path}/{Session.Escape(name)}", null, Keep)
        );
        if (code == ExitCode.Unreachable)
            return code;
        return Math.Max(code, session.Reading(() => Write(session, found, type, draw)));

        int Keep(byte[] body)
        {
            found.Add(body);
            return ExitCode.Done;
        }
    }

    private static int Write<T>(
        Session session,
        List<byte[]> found,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, Page> draw
    )
    {
        if (session.Template is { } template)
            session.Fill(template, found);
        else if (session.JsonUnlessTable)
            session.Out.Write(JsonText.Array(found));
        else
            Draw(session, found, type, draw);
        return ExitCode.Done;
    }

    private static void Draw<T>(
        Session session,
        List<byte[]> found,
        Func<ContractJson, JsonTypeInfo<T>> type,
        Action<T, Page> draw
    )
    {
        foreach (var body in found)
        {
            if (body != found[0])
                session.Out.WriteLine();
            draw(Session.Read(body, type), session.Page);
        }
    }
}
