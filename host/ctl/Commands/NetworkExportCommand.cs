using System.Collections.Immutable;
using System.Text.Json;
using IpvlanActors.Ctl.Yaml;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>network export</c> command, which prints the input of <c>apply</c>.</summary>
internal static class NetworkExportCommand
{
    private const string Path = "v1/definitions";

    public static Verb Build(GlobalOptions globals)
    {
        var names = Flags.Refs("NETWORK", "Name, ID or unique ID prefix (default: all networks)");
        names.Arity = ArgumentArity.ZeroOrMore;
        var at = TimeFlags.Create("--at", "Print the networks and, without NETWORK, the rules of a past time");
        return new Verb(
            "export",
            "Print network definitions as YAML for 'ipvlanctl apply'",
            "ipvlanctl network export",
            "ipvlanctl network export db_net isolated1",
            "ipvlanctl network export --at 2h"
        )
            .With(names, at)
            .WithAction(globals, s =>
                TimeFlags.Parse(s.Get(at)) is { } time
                    ? RunInPast(s, s.Parsed.GetValue(names) ?? [], TimeArgument.Format(time))
                    : Run(s, s.Parsed.GetValue(names) ?? [])
            );
    }

    private static async Task<int> RunInPast(Session session, string[] names, string time)
    {
        var present = await session.Send(HttpMethod.Get, Path);
        return present is not NodeCallSuccess(var current)
            ? session.ReportError(present)
            : await session.SendAndHandle(HttpMethod.Get, $"v1/history/definitions?at={time}", null, body =>
            {
                var networks = Session.Read(current, c => c.IReadOnlyListCreateNetworkRequest);
                var past = Session.Read(body, c => c.PastDefinitions);
                return PrintPast(session, names, past with { Networks = [.. past.Networks.Select(StateOpenness)] });

                // Otherwise apply would keep the protection that was added since.
                CreateNetworkRequest StateOpenness(CreateNetworkRequest network)
                {
                    var options = GetOptions(network);
                    var added = Protection
                        .FindOmitted(GetOptions(networks.FirstOrDefault(n => n.Name == network.Name)), options)
                        .Select(option => KeyValuePair.Create(option.Key, option.Default));
                    return network with { Options = options.AddRange(added) };
                }
            });
    }

    private static ImmutableSortedDictionary<string, string> GetOptions(CreateNetworkRequest? network) =>
        ImmutableSortedDictionary.CreateRange(StringComparer.Ordinal, network?.Options?.AsEnumerable() ?? []);

    private static int PrintPast(Session session, string[] names, PastDefinitions past)
    {
        var time = TimeFlags.Describe(past.At);
        if (past.Gaps is [var gap, ..])
        {
            return session.ReportError(
                $"cannot export the networks of {time}: {gap.Text}",
                RefusalCodes.RequestInvalid,
                ExitCode.Refused
            );
        }

        if (names.Except(past.Networks.Select(n => n.Name).Concat(past.Removed.Keys)).FirstOrDefault() is { } unknown)
        {
            return session.ReportError(
                $"no network was named {unknown} at {time}. Omit the name to print all.",
                RefusalCodes.NetworkUnknown,
                ExitCode.Refused
            );
        }

        session.WriteNote($"this is the state at {time}");
        foreach (var (name, id) in past.Removed.Where(n => names.Length == 0 || names.Contains(n.Key)))
        {
            var recover = $"'ipvlanctl network recover {id[..12]}'";
            session.WriteNote(
                past.Networks.Any(n => n.Name == name)
                    ? $"network {name} has been removed since. If containers or Docker networks still refer to it, "
                        + $"run {recover} before you apply this file."
                    : $"omitting the removed network {name}, which belonged to Docker. If Docker still lists it, run "
                        + $"{recover}. Otherwise create it with Docker or Compose."
            );
        }

        List<CreateNetworkRequest> networks =
        [
            .. past.Networks.Where(n => names.Length == 0 || names.Contains(n.Name)),
        ];
        var rules = names.Length == 0 && !session.Json ? RuleWriter.WriteComplete(RuleWriter.Combine(past.Rules)) : "";
        return session.Print(Format(networks, session.Json) + rules);
    }

    private static string Format(IReadOnlyList<CreateNetworkRequest> networks, bool isJson) =>
        isJson
            ? JsonText.Format(
                JsonSerializer.SerializeToUtf8Bytes(networks, ContractJson.Default.IReadOnlyListCreateNetworkRequest)
            )
            : NetworkFileWriter.Write(networks);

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
        return session.Print(Format([.. networks.DistinctBy(n => n.Name)], session.Json));

        Task<int> Fetch(string path, Func<byte[], IReadOnlyList<CreateNetworkRequest>> read) =>
            session.SendAndHandle(HttpMethod.Get, path, null, body =>
            {
                networks.AddRange(read(body));
                return ExitCode.Success;
            });
    }
}
