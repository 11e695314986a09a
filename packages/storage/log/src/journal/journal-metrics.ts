// The journal's metrics. In their names, which are public, a "round" is a group commit.

import type { Counter, Histogram, Metrics } from "@varve/runtime";

export interface JournalMetrics {
  readonly commits: Counter;
  readonly directCommits: Counter;
  readonly syncs: Counter;
  readonly capacityWaits: Counter;
  readonly framesPerCommit: Histogram;
  readonly bytesPerCommit: Histogram;
  readonly syncSeconds: Histogram;
}

/** Registers the journal's metrics. The gauges sample `ring` and `stallDetector` on each scrape. */
export function journalMetrics(
  metrics: Metrics,
  ring: { readonly usedBytes: number; readonly sizeBytes: number },
  stallDetector: { readonly commitMs: number },
): JournalMetrics {
  metrics.gauge(
    { name: "varve_journal_used_bytes", help: "Journal bytes that cannot be reused yet." },
    () => ring.usedBytes,
  );
  metrics.gauge({ name: "varve_journal_size_bytes", help: "Bytes of all journal files." }, () => ring.sizeBytes);
  metrics.gauge(
    { name: "varve_journal_round_age_seconds", help: "Age of the running group commit." },
    () => stallDetector.commitMs / 1000,
  );
  return {
    commits: metrics.counter({ name: "varve_journal_rounds_total", help: "Group commits." }),
    directCommits: metrics.counter({
      name: "varve_journal_direct_rounds_total",
      help: "Group commits that synced a partition's segment instead of the journal.",
    }),
    syncs: metrics.counter({
      name: "varve_journal_syncs_total",
      help: "Journal and segment fsyncs issued by group commits.",
    }),
    capacityWaits: metrics.counter({
      name: "varve_journal_waits_total",
      help: "Times that appends waited for journal capacity.",
    }),
    framesPerCommit: metrics.histogram({
      name: "varve_journal_round_frames",
      help: "Frames per group commit.",
      buckets: [1, 2, 4, 8, 16, 32, 64, 128, 256, 1024],
    }),
    bytesPerCommit: metrics.histogram({
      name: "varve_journal_round_bytes",
      help: "Bytes per group commit.",
      buckets: [1024, 4096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216],
    }),
    syncSeconds: metrics.histogram({
      name: "varve_journal_sync_seconds",
      help: "Time to write and fsync a group commit.",
      buckets: [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5],
    }),
  };
}
