using System.Globalization;
using System.Text;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>Renders the state as iproute2 commands, sorted so that equal states produce equal text.</summary>
public sealed partial class FakeKernel
{
    public override string ToString()
    {
        lock (_lock)
        {
            var text = new StringBuilder();
            foreach (var link in _links.Where(l => !l.IsLoopback).OrderBy(l => l.Name))
                Write(text, "", link);
            Write(text, "", _routes);
            foreach (var (path, sandbox) in _sandboxes.OrderBy(s => s.Key, StringComparer.Ordinal))
            {
                var into = $" -n {KernelText.GetNamespaceName(sandbox.Identity)}";
                text.Append(CultureInfo.InvariantCulture, $"# {path}\n");
                foreach (var link in sandbox.Links.Where(l => !l.IsLoopback).OrderBy(l => l.Name))
                    Write(text, into, link);
                Write(text, into, sandbox.Routes);
            }

            return text.ToString();
        }
    }

    private void Write(StringBuilder text, string into, FakeLink link)
    {
        text.Append(CultureInfo.InvariantCulture, $"ip{into} link add");
        if (
            _links
                .Concat(_sandboxes.Values.SelectMany(s => s.Links))
                .FirstOrDefault(l => l.Index == link.ParentIndex) is
            { } parent
        )
        {
            text.Append(CultureInfo.InvariantCulture, $" link {parent.Name} name");
        }

        text.Append(CultureInfo.InvariantCulture, $" {link.Name}");
        if (link.Alias.Length > 0)
            text.Append(CultureInfo.InvariantCulture, $" alias {link.Alias}");
        text.Append(CultureInfo.InvariantCulture, $" mtu {link.Mtu}{(link.Up ? " up" : "")}");
        if (link.Kind.Length > 0)
            text.Append(CultureInfo.InvariantCulture, $" type {link.Kind}");
        if (link.Vlan is { } id)
            text.Append(CultureInfo.InvariantCulture, $" id {id}");
        if (link.SharedMode is var (mode, flag))
            text.Append($" mode {mode} {flag}".ToLowerInvariant());
        text.Append('\n');
        if (link.Bandwidth is { } limits)
            text.Append(CultureInfo.InvariantCulture, $"tc{into} dev {link.Name} {limits}\n");
        foreach (var address in link.Addresses.OrderBy(a => a.Address))
            text.Append(CultureInfo.InvariantCulture, $"ip{into} addr add {address} dev {link.Name}\n");
    }

    private static void Write(StringBuilder text, string into, IEnumerable<Route> routes)
    {
        foreach (var route in routes.OrderBy(r => r.Destination).ThenBy(r => r.Metric))
            text.Append(CultureInfo.InvariantCulture, $"ip{into} route add {route}\n");
    }
}
