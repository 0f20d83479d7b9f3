namespace IpvlanActors.Tests.Native;

/// <summary>A failed test assertion.</summary>
internal sealed class TestFailedException(string message) : Exception(message);
