using System.Text.Json;
using IpvlanActors.Ctl.Yaml;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>network export</c> command, which prints the input of <c>apply</c>.</summary>
internal static class NetworkExportCommand
{
    private const string Path = "v1/definitions";

    public static Verb Build(GlobalOptions globals)
    {
        var names = Flags.Refs("NETWORK", "Name, ID or unique ID prefix (default: all networks)");
        names.Arity = ArgumentArity.ZeroOrMore;
        return new Verb(
            "export",
            "Print network definitions as YAML for 'ipvlanctl apply'",
            "ipvlanctl network export",
            "ipvlanctl network export db_net isolated1"
        )
            .With(names)
            .WithAction(globals, s => Run(s, s.Parsed.GetValue(names) ?? []));
    }

    private static async Task<int> Run(Session session, string[] names)
    {
        var networks = new List<CreateNetworkRequest>();
        var code = await (
            names.Length == 0
                ? Fetch(Path, body => Session.Read(body, c => c.IReadOnlyListCreateNetworkRequest))
                : Session.RunForEach(names, name =>
                    Fetch($"{Path}/{Session.Escape(name)}", body => [Session.Read(body, c => c.CreateNetworkRequest)])
                )
        );
        // Print nothing after an error, because 'apply --prune' would remove the networks that a partial file lacks.
        if (code != ExitCode.Success)
            return code;
        IReadOnlyList<CreateNetworkRequest> unique = [.. networks.DistinctBy(n => n.Name)];
        return session.Print(
            session.Json
                ? JsonText.Format(
                    JsonSerializer.SerializeToUtf8Bytes(unique, ContractJson.Default.IReadOnlyListCreateNetworkRequest)
                )
                : NetworkFileWriter.Write(unique)
        );

        Task<int> Fetch(string path, Func<byte[], IReadOnlyList<CreateNetworkRequest>> read) =>
            session.SendAndHandle(HttpMethod.Get, path, null, body =>
            {
                networks.AddRange(read(body));
                return ExitCode.Success;
            });
    }
}
