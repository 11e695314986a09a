// The result of a comparison, and the classification of records that did not line up.

import type { Fingerprint } from "./fingerprints.ts";

export interface RecordLocation {
  readonly partition: number;
  readonly offset: number;
}

export interface Difference {
  readonly kind: "missing" | "extra" | "changed" | "reordered";
  /** The first 64 bytes of the key, as text. */
  readonly key: string | null;
  readonly source: RecordLocation | undefined;
  readonly target: RecordLocation | undefined;
  /** The start of the key as JSON, if it has a registered schema. */
  readonly decodedKey?: string;
  /** For a change of values that have a registered schema: the first fields that differ. */
  readonly fields?: readonly FieldDifference[];
}

export interface FieldDifference {
  /**
   * The path of the differing field, such as `value.items[0].price`. "schemaId" if only the
   * encoding differs.
   */
  readonly path: string;
  /** The start of the field's JSON in the source record; null if the field is missing there. */
  readonly source: string | null;
  /** The start of the field's JSON in the target record; null if the field is missing there. */
  readonly target: string | null;
}

export interface DiffReport {
  equal: boolean;
  sourceRecords: number;
  targetRecords: number;
  /** The number of records that only the source has. */
  missing: number;
  /** The number of records that only the target has. */
  extra: number;
  /** The number of records with the same key in both topics, but different content. */
  changed: number;
  /**
   * The number of records with the same content in both topics, but at another position in their
   * partition.
   */
  reordered: number;
  /**
   * Whether the records' order was compared. False if the topics have different partition counts.
   */
  readonly orderChecked: boolean;
  /** Examples of each kind of difference, up to `DiffOptions.limit`. */
  readonly differences: Difference[];
  readonly notes: string[];
}

export interface Unmatched {
  readonly record: Fingerprint;
  /**
   * The number of matching records that the comparison had passed before this unmatched one. Unmatched records of
   * both topics that lie between the same two matches have the same value.
   */
  readonly gap: number;
}

/**
 * Pairs up unmatched records, by the strongest evidence first, and adds them to the report.
 * @param pairsKeys whether two records with the same key count as one changed record.
 * @returns the indexes of the new examples that may have a registered schema.
 */
export function classify(
  report: DiffReport,
  limit: number,
  pairsKeys: boolean,
  sources: readonly Unmatched[],
  targets: readonly Unmatched[],
): readonly number[] {
  const [missing, extra] = [new Set(sources), new Set(targets)];
  const decodable: number[] = [];

  function count(kind: Difference["kind"], source: Fingerprint | undefined, target: Fingerprint | undefined): void {
    if (kind === "reordered" && !report.orderChecked) return;
    report[kind] += 1;
    if (report[kind] > limit) return;
    if (source?.hasSchemaId || target?.hasSchemaId) decodable.push(report.differences.length);
    report.differences.push({ kind, key: (source ?? target)!.key, source: locate(source), target: locate(target) });
  }

  function pair(kind: Difference["kind"], by: (entry: Unmatched) => unknown): void {
    const candidates = Map.groupBy([...extra].reverse(), by);
    candidates.delete(undefined);
    for (const source of missing) {
      const target = candidates.get(by(source))?.pop();
      if (target === undefined) continue;
      missing.delete(source);
      extra.delete(target);
      count(kind, source.record, target.record);
    }
  }

  pair("reordered", ({ record }) => record.hash);
  if (pairsKeys && report.orderChecked) pair("changed", ({ record, gap }) => `${gap} ${record.keyHash}`);
  if (pairsKeys) pair("changed", ({ record }) => record.keyHash);
  for (const { record } of missing) count("missing", record, undefined);
  for (const { record } of extra) count("extra", undefined, record);
  return decodable;
}

function locate(record: Fingerprint | undefined): RecordLocation | undefined {
  return record && { partition: record.partition, offset: record.offset };
}
