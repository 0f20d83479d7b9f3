using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

public sealed class EventMergerTests
{
    private static readonly RefusalReason Revoked = new("unauthorized", "revoked.");

    private readonly EventMerger _merger = new(typeof(EndpointJoined), () => { });

    [Fact]
    public void Subscribed_precedes_the_first_event_after_a_pause_even_if_another_source_has_not_retried()
    {
        Assert.Equal("Subscribed", Apply(EventCursor.Beginning));
        Assert.Equal("SubscriptionPaused", Apply(Reject(ScriptedConnection.First), Reject(ScriptedConnection.Second)));
        Assert.Equal("", Apply(Allow(ScriptedConnection.First)));
        Assert.Equal("Subscribed EndpointJoined", Apply(CreateBatch(nameof(EndpointJoined))));
        Assert.Equal("", Apply(Allow(ScriptedConnection.Second)));
        Assert.Equal("SubscriptionPaused", Apply(Reject(ScriptedConnection.Second)));
        Assert.Equal("Subscribed", Apply(Allow(ScriptedConnection.Second)));
    }

    [Fact]
    public void Skipped_events_advance_the_cursor_without_repeating_the_confirmation()
    {
        Assert.Equal("Subscribed", Apply(EventCursor.Beginning, CreateBatch(nameof(EndpointLeft))));
        Assert.Equal("CursorAdvanced", Apply(new EventMerger.ProgressDue(), new EventMerger.ProgressDue()));
    }

    private static EventMerger.Access Reject(string source) => new(source, Revoked);

    private static EventMerger.Access Allow(string source) => new(source, null);

    private static EventBatch CreateBatch(string name) =>
        new(ScriptedConnection.First, new() { Events = [new() { Cursor = "1", Name = name }] }, new("1"));

    private string Apply(params object[] inputs) =>
        string.Join(' ', inputs.SelectMany(_merger.Apply).Select(message => message.GetType().Name));
}
