namespace IpvlanActors.Raft;

/// <summary>
/// Detects a voter whose disk has gone back in time, as after reverting a VM snapshot. Such a voter has forgotten votes
/// and entries, and its file looks unchanged. Every message therefore carries the number of writes that each voter is
/// known to have made.
/// </summary>
internal static class Witness
{
    /// <summary>
    /// Returns whether a voter that now reports <paramref name="current"/> has lost a witnessed write.
    /// </summary>
    public static bool Contradicts(Wire.Mark witnessed, Wire.Mark current) =>
        witnessed.Seat == current.Seat && witnessed.Run != current.Run && witnessed.Writes > current.Start;

    /// <summary>Also detects a reverted memory snapshot, in which the run continues.</summary>
    public static bool ContradictsOwn(Wire.Mark witnessed, Wire.Mark own) =>
        Contradicts(witnessed, own) || (witnessed.Seat == own.Seat && witnessed.Writes > own.Writes);

    /// <summary>Records a later mark. A mark that contradicts the recorded one must not replace the evidence.</summary>
    public static void Record(IList<Wire.Mark> marks, Wire.Mark mark)
    {
        if (marks.FirstOrDefault(m => m.Seat == mark.Seat) is not { } known)
            marks.Add(mark);
        else if (mark.Writes > known.Writes && !Contradicts(known, mark))
            marks[marks.IndexOf(known)] = mark;
    }
}
