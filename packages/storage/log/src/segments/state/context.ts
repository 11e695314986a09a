// The ports, caches and file pools shared by all logs of a broker.

import type { Ports } from "@varve/runtime";
import { Deferral } from "../../deferral/deferral.ts";
import { DeferredWrites, deferredBytesMax } from "../../deferral/deferred-writes.ts";
import { OpenFiles } from "../../descriptors/open-files.ts";
import { VerifiedRanges } from "../../descriptors/verified-ranges.ts";
import { WriteFiles } from "../../descriptors/write-files.ts";
import { defaultTuning, type JournalTuning } from "../../journal-tuning.ts";
import { createIndexCache, type IndexCache } from "../../layout/index-cache.ts";
import { ProducerBudget } from "../../producers/producer-eviction.ts";
import { TailPool } from "../../tail-cache/tail-pool.ts";

/** The size of the index cache, which is enough for the indexes of about forty default-sized segments. */
export const indexCacheBytesMax = 33_554_432;

/**
 * A log writes its indexes and a producer snapshot each time it has grown by this much. That bounds the scan below
 * the recovery point at startup.
 */
export const checkpointIntervalBytes = 8_388_608;

/** Descriptors left to the runtime, the journal and the metadata store before segments get a share. */
const reservedDescriptors = 64;

export interface SegmentContext {
  readonly ports: Pick<Ports, "disk" | "clock" | "compression" | "logger">;
  readonly tail: TailPool;
  readonly files: OpenFiles;
  readonly writeFiles: WriteFiles;
  readonly deferral: Deferral;
  readonly producerBudget: ProducerBudget;
  readonly indexes: IndexCache;
  /** Producer state expires after this long without a write. */
  readonly producerExpiryMs: number;
  readonly checkpointIntervalBytes: number;
  /** Called with the directory of a log found to be corrupt. Set by the store. */
  onCorruption: (directory: string) => void;
  /** Whether the cluster's feature level allows storing write times. Set by the store. */
  storesWriteTimes: boolean;
}

/**
 * Creates the caches and file pools that all logs of a broker share.
 * @param options see `LogStoreOptions`; `checkpointIntervalBytes` is for tests.
 */
export function createSegmentContext(
  ports: SegmentContext["ports"],
  options: {
    readonly tailBytesMax: number;
    readonly cacheScale?: number;
    readonly openFilesMax: number;
    readonly brokerProducersMax?: number;
    readonly writeFilesMax?: number;
    readonly promisedDescriptors?: number;
    readonly producerExpiryMs: number;
    readonly checkpointIntervalBytes?: number;
    readonly tuning?: Partial<JournalTuning>;
  },
): SegmentContext {
  // Half for writing and an eighth for reading; the rest is for connections and briefly opened files.
  const limit = ports.disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY;
  const available = limit - reservedDescriptors - (options.promisedDescriptors ?? 0);
  const share = (divisor: number) => Math.max(4, Math.floor(available / divisor));
  const { cacheScale = 1 } = options;
  const deferred = new DeferredWrites(cacheScale * deferredBytesMax);
  const verified = ports.disk.canMap ? new VerifiedRanges(ports.clock) : undefined;
  const writeFiles = new WriteFiles(ports, options.writeFilesMax ?? share(2), deferred, verified);
  const { busyAppendsMin } = { ...defaultTuning, ...options.tuning };
  return {
    ports,
    tail: new TailPool(options.tailBytesMax),
    files: new OpenFiles(ports.disk, Math.min(options.openFilesMax, share(8)), verified, deferred),
    writeFiles,
    deferral: new Deferral(ports, deferred, { manyLogsMin: writeFiles.idleFilesMax, busyAppendsMin }),
    producerBudget: new ProducerBudget(options.brokerProducersMax),
    indexes: createIndexCache(cacheScale * indexCacheBytesMax),
    producerExpiryMs: options.producerExpiryMs,
    checkpointIntervalBytes: options.checkpointIntervalBytes ?? checkpointIntervalBytes,
    onCorruption: () => {},
    storesWriteTimes: false,
  };
}

/**
 * Closes the pooled handles that a failed open or close has left behind. On Windows they would keep
 * the files from being quarantined or deleted. Never rejects.
 * @param directory of one log; all logs if omitted.
 */
export async function releaseHandles({ files, writeFiles }: SegmentContext, directory?: string): Promise<void> {
  const prefix = directory === undefined ? "" : `${directory}/`;
  await writeFiles.closeIdle(prefix);
  await files.close(prefix);
}
