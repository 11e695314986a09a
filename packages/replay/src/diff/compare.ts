// Compares two ranges in bounded memory. A first pass digests each bucket of records: a partition,
// or a share of the keys if the partition counts differ. Only buckets that differ are read again.

import type { Varve } from "@varve/client";
import { type Context, createContext, type ReplayOptions } from "../context.ts";
import { Hash } from "../hash.ts";
import { resolveRange, withoutExpired } from "../range.ts";
import { timeOfBound } from "../selection.ts";
import { filterOf } from "../selector.ts";
import { checkPositive } from "../spec.ts";
import { type TypedSelection, untypedSelection } from "../typed.ts";
import { transactionWarnings } from "../warnings.ts";
import { align, Lookahead } from "./align.ts";
import { decodeExamples } from "./decode-examples.ts";
import { EarlyRecords } from "./early-records.ts";
import { type Fingerprint, readFingerprints, type Side } from "./fingerprints.ts";
import { classify, type DiffReport } from "./report.ts";

export interface DiffOptions extends Pick<ReplayOptions, "compileFilter" | "signal"> {
  /** Whether timestamps must be equal too. Default false. */
  readonly timestamps?: boolean | undefined;
  /** The most examples listed for each kind of difference. Default 10. */
  readonly limit?: number | undefined;
  /**
   * How many records the comparison looks ahead in each topic, which bounds its memory. Default
   * 50,000.
   */
  readonly window?: number | undefined;
}

const keyBuckets = 65_536;
/** How often a comparison by keys reads both topics again once it has its examples. This keeps its time linear. */
const rereadsMax = 2;

/** Compares two topics' records by key, value, headers and order. Offsets need not be equal. */
export async function diffTopics(
  varve: Varve,
  source: TypedSelection,
  target: TypedSelection,
  options: DiffOptions = {},
): Promise<DiffReport> {
  const context = createContext(varve, options);
  const nowMs = varve.raw.ports.clock.wallMs();
  const resolve = async (given: TypedSelection): Promise<Side> => {
    const selection = untypedSelection(given);
    const filter = await filterOf(selection, options);
    const description = await varve.admin.describeTopic(selection.topic, { signal: context.signal });
    const range = await resolveRange(context, selection, description, nowMs);
    return { range: await withoutExpired(context, range, selection.skipExpired), filter };
  };
  const [left, right] = [await resolve(source), await resolve(target)];
  const [sourceMs, targetMs] = [source, target].map(({ from }) => timeOfBound(from, nowMs));
  const sharesStart =
    sourceMs === targetMs && (right.range.timeRange ?? source.handledBy ?? target.handledBy) === undefined;
  return compare(context, left, right, { ...options, sharedStartMs: sharesStart ? sourceMs : undefined });
}

interface CompareOptions extends DiffOptions {
  /** The time at which both ranges start, if it is a position in both. */
  readonly sharedStartMs?: number | undefined;
  /** Whether every difference is counted, however often that reads both topics. */
  readonly countsAll?: boolean | undefined;
  /** See `classify`. Default true. */
  readonly pairsKeys?: boolean;
}

export async function compare(
  context: Context,
  source: Side,
  given: Side,
  options: CompareOptions,
): Promise<DiffReport> {
  const { timestamps = false, limit = 10, pairsKeys = true } = options;
  const window = Math.ceil(options.window ?? 50_000);
  checkPositive({ window });
  const orderChecked = source.range.partitionCount === given.range.partitionCount && !given.joinsKeys;
  const bucketCount = orderChecked ? source.range.partitionCount : keyBuckets;
  const bucketOf = ({ partition, keyHash, hash }: Fingerprint) =>
    orderChecked ? partition : (keyHash ?? hash) % keyBuckets;

  let hasSteps = false;
  const onStepRecord = () => {
    hasSteps = true;
  };

  async function digest(side: Side, early?: EarlyRecords): Promise<Digest> {
    const [counts, hashes] = [new Float64Array(bucketCount), new Float64Array(bucketCount)];
    for await (const records of readFingerprints(context, { ...side, onStepRecord }, timestamps)) {
      for (const record of records) {
        early?.note(record);
        const bucket = bucketOf(record);
        // Summing is blind to order, unless each term includes the record's position.
        const term = orderChecked ? new Hash().number(counts[bucket]!).number(record.hash).value : record.hash;
        hashes[bucket] = (hashes[bucket]! + (term % 2 ** 52)) % 2 ** 52;
        counts[bucket]! += 1;
      }
    }
    return { counts, hashes };
  }

  async function* reread(side: Side, buckets: ReadonlySet<number>): AsyncGenerator<Fingerprint[]> {
    const partitions = side.range.partitions.filter(({ partition }) => !orderChecked || buckets.has(partition));
    const narrowed = { ...side, range: { ...side.range, partitions } };
    for await (const records of readFingerprints(context, narrowed, timestamps))
      yield records.filter((record) => buckets.has(bucketOf(record)));
  }

  const early = options.sharedStartMs === undefined ? undefined : new EarlyRecords(options.sharedStartMs, window);
  const left = await digest(source, early);
  const target = (await early?.widen(context, given)) ?? given;
  const right = await digest(target);
  const groups = differingBuckets(left, right, orderChecked ? 0 : window);
  const report: DiffReport = {
    equal: groups.length === 0,
    sourceRecords: recordCount(left),
    targetRecords: recordCount(right),
    missing: 0,
    extra: 0,
    changed: 0,
    reordered: 0,
    orderChecked,
    differences: [],
    notes: orderChecked ? [] : ["The records are in other partitions than in the source, so order was not compared."],
  };
  for (const { range, filter } of [source, target]) {
    report.notes.push(...transactionWarnings(range));
    const warning = filter?.warning();
    if (warning !== undefined) report.notes.push(`In ${range.topic}, ${warning}.`);
  }
  if (hasSteps) report.notes.push("The steps and events of jobs were not compared.");
  if (report.sourceRecords === 0) report.notes.push(`No record of ${source.range.topic} is selected.`);
  const decodable: number[] = [];
  for (const [rereads, buckets] of groups.entries()) {
    if (!orderChecked && !options.countsAll && rereads >= rereadsMax && report.differences.length >= limit) {
      const unread = groups.slice(rereads).reduce((sum, group) => sum + recordCount(left, group), 0);
      report.notes.push(
        `The counts are lower bounds: up to ${unread} more records of the source differ. A shorter range counts all.`,
      );
      break;
    }
    await using sources = new Lookahead(reread(source, buckets), recordCount(left, buckets));
    await using targets = new Lookahead(reread(target, buckets), recordCount(right, buckets));
    for await (const unmatched of align(sources, targets, window))
      for (const index of classify(report, limit, pairsKeys, ...unmatched)) decodable.push(index);
  }
  await decodeExamples(context, report, decodable, [source.range, target.range]);
  return report;
}

/** A record count and a hash for each bucket of a topic. A bucket is a partition, or a share of the keys. */
interface Digest {
  readonly counts: Float64Array;
  readonly hashes: Float64Array;
}

function recordCount({ counts }: Digest, buckets: Iterable<number> = counts.keys()): number {
  return [...buckets].reduce((sum, bucket) => sum + counts[bucket]!, 0);
}

/**
 * Finds the buckets of records whose digests differ between two topics, and groups them for rereading. A group of
 * several has at most `recordsMax` records on either side.
 */
function differingBuckets(left: Digest, right: Digest, recordsMax: number): Set<number>[] {
  const groups: Set<number>[] = [];
  let free = 0;
  for (const [bucket, count] of left.counts.entries()) {
    if (count === right.counts[bucket] && left.hashes[bucket] === right.hashes[bucket]) continue;
    const size = Math.max(count, right.counts[bucket]!);
    if (size > free) {
      groups.push(new Set());
      free = recordsMax;
    }
    groups.at(-1)!.add(bucket);
    free -= size;
  }
  return groups;
}
