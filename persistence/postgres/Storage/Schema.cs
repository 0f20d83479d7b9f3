namespace IpvlanActors.Postgres.Storage;

/// <summary>
/// The exact schema of Akka.Persistence.Sql, so that a database created by that plugin still opens. As in that plugin,
/// a deletion keeps its last row marked as deleted to preserve the highest sequence number.
/// </summary>
internal static class Schema
{
    /// <summary>Checks for the journal's unique index rather than its table, which is unusable without it.</summary>
    public const string Exists = """
        SELECT to_regclass('journal_uq') IS NOT NULL AND to_regclass('tags') IS NOT NULL AND to_regclass('snapshot') IS NOT NULL
        """;

    /// <summary>
    /// Creates the schema in one transaction. IF NOT EXISTS can fail when hosts run it concurrently, so an advisory
    /// lock (with an arbitrary key) serializes them. The unique index has its own statement, because an existing table
    /// may lack it.
    /// </summary>
    public const string Create = """
        SELECT pg_advisory_xact_lock(7206149358);
        CREATE TABLE IF NOT EXISTS journal (
            ordering BIGINT GENERATED ALWAYS AS IDENTITY,
            created BIGINT NOT NULL,
            deleted BOOLEAN NOT NULL,
            persistence_id TEXT NOT NULL,
            sequence_number BIGINT NOT NULL,
            message BYTEA NOT NULL,
            manifest TEXT,
            identifier INTEGER,
            writer_uuid TEXT,
            CONSTRAINT "PK_journal" PRIMARY KEY (ordering),
            CONSTRAINT journal_uq UNIQUE (persistence_id, sequence_number));
        CREATE UNIQUE INDEX IF NOT EXISTS journal_uq ON journal (persistence_id, sequence_number);
        CREATE INDEX IF NOT EXISTS journal_created_idx ON journal (created);
        CREATE INDEX IF NOT EXISTS journal_sequence_number_idx ON journal (sequence_number);
        CREATE TABLE IF NOT EXISTS tags (
            ordering_id BIGINT NOT NULL,
            tag TEXT NOT NULL,
            sequence_nr BIGINT NOT NULL,
            persistence_id TEXT NOT NULL,
            CONSTRAINT "PK_tags" PRIMARY KEY (ordering_id, tag));
        CREATE INDEX IF NOT EXISTS tags_persistence_id_sequence_nr_idx ON tags (persistence_id, sequence_nr);
        CREATE INDEX IF NOT EXISTS tags_tag_idx ON tags (tag);
        CREATE TABLE IF NOT EXISTS snapshot (
            persistence_id TEXT NOT NULL,
            sequence_number BIGINT NOT NULL,
            created BIGINT NOT NULL,
            snapshot BYTEA,
            manifest TEXT,
            serializer_id INTEGER,
            CONSTRAINT "PK_snapshot" PRIMARY KEY (persistence_id, sequence_number));
        CREATE INDEX IF NOT EXISTS snapshot_created_idx ON snapshot (created);
        CREATE INDEX IF NOT EXISTS snapshot_sequence_number_idx ON snapshot (sequence_number);
        """;

    public const string InsertEvent = """
        INSERT INTO journal (persistence_id, sequence_number, created, deleted, message, manifest, identifier, writer_uuid)
        VALUES ($1, $2, $3, FALSE, $4, $5, $6, $7)
        """;

    /// <summary>
    /// Inserts the first event of a write. Fails with a NOT NULL violation if the previous event (sequence number $8)
    /// is missing, so that every writer detects when the database has lost commits.
    /// </summary>
    public const string InsertNextEvent = """
        INSERT INTO journal (persistence_id, sequence_number, created, deleted, message, manifest, identifier, writer_uuid)
        VALUES ($1, (SELECT $2 FROM journal WHERE persistence_id = $1 AND sequence_number = $8), $3, FALSE, $4, $5, $6, $7)
        """;

    public const string InsertTag = """
        INSERT INTO tags (ordering_id, tag, sequence_nr, persistence_id)
        SELECT ordering, $3, sequence_number, persistence_id FROM journal WHERE persistence_id = $1 AND sequence_number = $2
        """;

    public const string HighestSequenceNr =
        "SELECT COALESCE(MAX(sequence_number), 0) FROM journal WHERE persistence_id = $1";

    public const string Replay = """
        SELECT sequence_number, created, identifier, manifest, message FROM journal
        WHERE persistence_id = $1 AND sequence_number BETWEEN $2 AND $3 AND NOT deleted
        ORDER BY sequence_number LIMIT $4
        """;

    public const string DeleteEvents = """
        WITH last AS (
            UPDATE journal SET deleted = TRUE WHERE persistence_id = $1 AND sequence_number =
                (SELECT MAX(sequence_number) FROM journal WHERE persistence_id = $1 AND sequence_number <= $2)
            RETURNING persistence_id, sequence_number),
        untagged AS (
            DELETE FROM tags USING last WHERE tags.persistence_id = last.persistence_id AND sequence_nr < last.sequence_number)
        DELETE FROM journal USING last
            WHERE journal.persistence_id = last.persistence_id AND journal.sequence_number < last.sequence_number
        """;

    public const string SaveSnapshot = """
        INSERT INTO snapshot (persistence_id, sequence_number, created, snapshot, manifest, serializer_id)
        VALUES ($1, $2, $3, $4, $5, $6)
        ON CONFLICT (persistence_id, sequence_number) DO UPDATE SET created = excluded.created,
            snapshot = excluded.snapshot, manifest = excluded.manifest, serializer_id = excluded.serializer_id
        """;

    private const string SnapshotFilter =
        " FROM snapshot WHERE persistence_id = $1 AND sequence_number BETWEEN $2 AND $3 AND created BETWEEN $4 AND $5";

    public const string LoadSnapshot =
        "SELECT sequence_number, created, serializer_id, manifest, snapshot"
        + SnapshotFilter
        + " ORDER BY sequence_number DESC LIMIT 1";

    public const string DeleteSnapshots = "DELETE" + SnapshotFilter;
}
