using System.IO.Pipelines;
using Google.Protobuf;
using IpvlanActors.Client.Remoting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Remoting;

[Trait("run", "ci")]
public sealed class FramingTests
{
    private const int Limit = 5000;

    [Fact]
    public async Task Reader_agrees_with_a_reference_decoder_on_fragmented_and_corrupted_input()
    {
        var endings = new HashSet<Type?>();
        for (var seed = 0; seed < 3000; seed++)
        {
            var random = new Random(seed);
            var input = CreateInput(random);
            using var stream = new FragmentedStream(input, random);
            var (reader, frames) = (new FrameReader(stream), new List<ByteString>());
            var error = await Record.ExceptionAsync(async () =>
            {
                while (await reader.Read(Limit, default) is { } frame)
                    frames.Add(frame);
            });

            var expected = Decode(input);
            Assert.True(expected.Frames.SequenceEqual(frames) && expected.Error == error?.GetType(), $"seed {seed}");
            endings.Add(expected.Error);
        }

        Assert.Equal(3, endings.Count);
    }

    [Fact]
    public async Task Writer_sends_inline_when_idle_and_batches_a_bounded_queue_when_busy()
    {
        var pipe = new Pipe(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var writer = new FrameWriter(pipe.Writer.AsStream(), maxQueuedBytes: 10);

        Assert.True(writer.TryWrite(ByteString.CopyFrom(7)));
        Assert.True(pipe.Reader.TryRead(out var first));
        Assert.Equal([1, 0, 0, 0, 7], first.Buffer.First.ToArray());
        Assert.True(writer.TryWrite(ByteString.CopyFrom(8)));
        Assert.True(writer.TryWrite(ByteString.CopyFrom(9)));
        Assert.False(writer.TryWrite(ByteString.Empty));

        var flushed = writer.Complete(default);
        pipe.Reader.AdvanceTo(first.Buffer.End);
        var batch = await pipe.Reader.ReadAsync();
        Assert.Equal([1, 0, 0, 0, 8, 1, 0, 0, 0, 9], batch.Buffer.First.ToArray());
        Assert.False(flushed.IsCompleted);
        pipe.Reader.AdvanceTo(batch.Buffer.End);
        await flushed.WaitAsync(RemoteSystem.Timeout);
    }

    private static byte[] CreateInput(Random random)
    {
        var bytes = new List<byte>();
        for (var count = random.Next(8); count > 0; count--)
        {
            int[] lengths = [0, random.Next(20), random.Next(2036, 2052), random.Next(Limit - 3, Limit + 2)];
            var frame = new byte[lengths[random.Next(lengths.Length)]];
            random.NextBytes(frame);
            var flip = random.Next(10) == 0 ? 1 << random.Next(32) : 0;
            bytes.AddRange(BitConverter.GetBytes(frame.Length ^ flip));
            bytes.AddRange(frame);
        }

        return [.. bytes[..(random.Next(4) == 0 ? random.Next(bytes.Count) : bytes.Count)]];
    }

    private static (List<ByteString> Frames, Type? Error) Decode(ReadOnlySpan<byte> input)
    {
        var frames = new List<ByteString>();
        while (input.Length >= 4)
        {
            var length = BitConverter.ToUInt32(input);
            if (length > Limit)
                return (frames, typeof(InvalidDataException));
            if (length > input.Length - 4)
                break;
            frames.Add(ByteString.CopyFrom(input.Slice(4, (int)length)));
            input = input[(4 + (int)length)..];
        }

        return (frames, input.IsEmpty ? null : typeof(EndOfStreamException));
    }

    private sealed class FragmentedStream(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, 1 + random.Next(1 << random.Next(14)))], cancellationToken);
    }
}
