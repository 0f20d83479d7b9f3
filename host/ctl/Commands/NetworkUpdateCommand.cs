using System.CommandLine.Completions;
using System.Text.Json;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>network update</c> command. Flags that set a value are those of <c>network create</c>.</summary>
internal sealed class NetworkUpdateCommand
{
    private readonly Argument<string> _name = Flags.Ref("NETWORK", "Name, ID or unique ID prefix");
    private readonly Option<string[]> _addSubnets = Flags.List("--subnet-add", "CIDR", "Add a subnet");
    private readonly Option<string[]> _removeSubnets = Flags.List("--subnet-rm", "CIDR", "Remove an unused subnet");
    private readonly Option<string[]> _gateways = Flags.List(
        "--gateway",
        "ADDRESS",
        "Set the gateway of a new or unused subnet"
    );
    private readonly Option<string[]> _ranges = Flags.List(
        "--ip-range",
        "CIDR",
        "Set the range from which a subnet allocates new addresses, also as FIRST-LAST"
    );
    private readonly Option<string[]> _removeRanges = Flags.List("--ip-range-rm", "CIDR", "Remove a range");
    private readonly Option<string[]> _reserved = Flags.Pairs(
        ["--aux-address"],
        "name=address",
        "Reserve an unused address"
    );
    private readonly Option<string[]> _removeReserved = Flags.List("--aux-address-rm", "NAME", "Remove a reservation");
    private readonly Option<string[]> _options = Flags.Pairs(["--opt", "-o"], "key=value", "Set a driver option");
    private readonly Option<string[]> _removeOptions = Flags.List("--opt-rm", "KEY", "Reset an option to its default");
    private readonly Option<string[]> _labels = Flags.Pairs(
        ["--label"],
        "key=value",
        "Set a label",
        allowKeyOnly: true
    );
    private readonly Option<string[]> _removeLabels = Flags.List("--label-rm", "KEY", "Remove a label");
    private readonly Option<bool> _dryRun = Flags.Switch(
        "--dry-run",
        "Check and print the changes without applying them"
    );

    public static Verb Build(GlobalOptions globals) => new NetworkUpdateCommand().BuildCommand(globals);

    public static string Format(NetworkChangeDetail change) =>
        Table.Sanitize(
            (change.Before, change.After) switch
            {
                (null, var after) => $"+ {change.Subject}: {after}",
                (var before, null) => $"- {change.Subject}: {before}",
                var (before, after) => $"~ {change.Subject}: {before} -> {after}",
            }
        ) + (change.Effect == SpecChange.GetName(ChangeEffect.NewEndpoints) ? " (applies to new endpoints)" : "");

    private Verb BuildCommand(GlobalOptions globals)
    {
        _options.CompletionSources.Add(context =>
            Flags.IsAfterFlag(context)
                ? NetworkOptions.All.SelectMany(o => o.Completions).Select(b => new CompletionItem(b))
                : []
        );
        Option[] changes =
        [
            _addSubnets,
            _removeSubnets,
            _gateways,
            _ranges,
            _removeRanges,
            _reserved,
            _removeReserved,
            _options,
            _removeOptions,
            _labels,
            _removeLabels,
        ];
        var verb = new Verb(
            "update",
            "Change a network on all hosts and print the changes",
            "ipvlanctl network update --subnet-add 192.168.2.0/24 db_net",
            "ipvlanctl network update --ip-range 192.168.1.128/25 --aux-address printer=192.168.1.130 db_net",
            "ipvlanctl network update -o mtu=1400 -o parent@h2=ens3 --label tier=db db_net",
            "ipvlanctl network update --dry-run --subnet-rm 192.168.2.0/24 db_net"
        )
        {
            Fields = c => c.NetworkUpdateResult,
            ProgressText = "waiting for the hosts to update the network",
            Keys =
            [
                ("Driver options (-o key=value)", [.. NetworkOptions.Common.Select(o => (o.Usage, o.EffectText))]),
                ("Advanced driver options", [.. NetworkOptions.Advanced.Select(o => (o.Usage, o.EffectText))]),
            ],
        };
        verb.Validators.Add(result =>
        {
            if (changes.All(option => result.GetResult(option) is not { Implicit: false }))
                result.AddError("specify at least one change, such as --subnet-add CIDR or -o key=value");
        });
        return RolloutReport.Attach(verb.With([_name, .. changes, _dryRun]), globals, Run);
    }

    private Task<int> Run(Session session, RolloutReport rollout) =>
        session.SendAndHandle(
            HttpMethod.Patch,
            $"v1/networks/{Session.Escape(session.Get(_name))}",
            JsonSerializer.SerializeToUtf8Bytes(BuildRequest(session), ContractJson.Default.UpdateNetworkRequest),
            body =>
            {
                if (!session.Get(_dryRun) && Session.Read(body, c => c.NetworkUpdateResult) is var update)
                    rollout.Add(update.PendingHosts, update.Changes);
                return session.Render(
                    body,
                    session.Json,
                    c => c.NetworkUpdateResult,
                    (result, page) =>
                    {
                        foreach (var line in result.Changes.Select(Format).DefaultIfEmpty("no changes"))
                            page.Out.WriteLine(line);
                        foreach (var warning in result.Warnings)
                            session.WriteNote(warning);
                        if (session.Get(_dryRun))
                            session.WriteNote("dry run: nothing was changed");
                    }
                );
            }
        );

    private UpdateNetworkRequest BuildRequest(Session session) =>
        new()
        {
            AddSubnets = Flags.SplitValues(session.Get(_addSubnets)),
            RemoveSubnets = Flags.SplitValues(session.Get(_removeSubnets)),
            Gateways = Flags.SplitValues(session.Get(_gateways)),
            IpRanges = Flags.SplitValues(session.Get(_ranges)),
            RemoveIpRanges = Flags.SplitValues(session.Get(_removeRanges)),
            AuxAddresses = Flags.Pairs(session.Get(_reserved)),
            RemoveAuxAddresses = Flags.SplitValues(session.Get(_removeReserved)),
            Options = Flags.Pairs(session.Get(_options)),
            RemoveOptions = Flags.SplitValues(session.Get(_removeOptions)),
            Labels = Flags.Pairs(session.Get(_labels)),
            RemoveLabels = Flags.SplitValues(session.Get(_removeLabels)),
            DryRun = session.Get(_dryRun),
        };
}
