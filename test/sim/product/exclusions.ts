// The pairs of workload and event that never meet, because the product rejects their combination.

interface Named {
  readonly name: string;
}

export interface Exclusion {
  readonly event: string;
  readonly workloads: readonly string[];
  readonly reason: string;
  /** The product's error, which scenarios/excluded-pairs.test.ts provokes for each pair. */
  readonly error: RegExp;
}

export const exclusions: readonly Exclusion[] = [
  {
    event: "added-partitions",
    workloads: [
      "keyed-state",
      "tumbling",
      "hopping",
      "sessions",
      "late-records",
      "inner-join",
      "left-join",
      "outer-join",
      "table-join",
      "table-first-join",
      "timers",
      "expiries",
      "bounded-runs",
    ],
    reason: "keys would miss their state, so a growth that is not forced fails with POLICY_VIOLATION",
    error: /POLICY_VIOLATION: .*keeps state for/,
  },
  {
    event: "tiering",
    workloads: ["compaction", "table"],
    reason: "a compacted topic cannot be tiered, and the change of its setting fails with INVALID_CONFIG",
    error: /INVALID_CONFIG: .*compact/,
  },
  {
    event: "added-partitions",
    workloads: ["keys", "steps"],
    reason: "a key's history must stay in one partition, so a growth fails with POLICY_VIOLATION",
    error: /POLICY_VIOLATION: .*has (key.index|durable steps), and cannot grow/,
  },
  {
    event: "tiering",
    workloads: ["keys", "steps"],
    reason: "each replica indexes its own disk, so the change of the setting fails with INVALID_CONFIG",
    error: /INVALID_CONFIG: .*key.index excludes remote.storage.enable/,
  },
];

export function isExcluded(workload: Named, event: Named): boolean {
  return exclusions.some(({ event: name, workloads }) => name === event.name && workloads.includes(workload.name));
}
