// What every segmented log of one broker is given: its ports, and the pools that all of them share.

import type { Ports } from "@varve/runtime";
import { IndexCache } from "./index-cache.ts";
import { OpenFiles } from "./open-files.ts";
import { ProducerBudget } from "./producer-eviction.ts";
import { TailPool } from "./tail.ts";
import { WriteFiles } from "./write-files.ts";

/** Memory for indexes of all logs together: some forty segments of the default size. */
export const indexCacheBytesMax = 33_554_432;

/** A restart reads at most about this much of a segment below the last mark: side files are written as often. */
export const checkpointIntervalBytes = 8_388_608;

/** Descriptors left to the runtime, the journal and the metadata store before segments get a share. */
const reservedDescriptors = 64;

export interface SegmentContext {
  readonly ports: Pick<Ports, "disk" | "clock" | "compression" | "logger">;
  readonly tail: TailPool;
  readonly files: OpenFiles;
  readonly writeFiles: WriteFiles;
  readonly producerBudget: ProducerBudget;
  readonly indexes: IndexCache;
  /** Producers that have not written for so long are forgotten. */
  readonly producerExpiryMs: number;
  readonly checkpointIntervalBytes: number;
  /** Told of the folder of a log in which damage is found. Who wants to know puts itself here. */
  onDamaged: (folder: string) => void;
}

/** @param options the fields of `LogStoreOptions` of the same names; a shorter checkpoint interval is for tests. */
export function createSegmentContext(
  ports: SegmentContext["ports"],
  options: {
    readonly tailBytesMax: number;
    readonly openFilesMax: number;
    readonly brokerProducersMax?: number;
    readonly writeFilesMax?: number;
    readonly producerExpiryMs: number;
    readonly checkpointIntervalBytes?: number;
  },
): SegmentContext {
  // Half for writing and an eighth for reading; the rest is for connections and briefly opened files.
  const available = (ports.disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY) - reservedDescriptors;
  const share = (divisor: number) => Math.max(4, Math.floor(available / divisor));
  return {
    ports,
    tail: new TailPool(options.tailBytesMax),
    files: new OpenFiles(ports.disk, Math.min(options.openFilesMax, share(8))),
    writeFiles: new WriteFiles(ports, options.writeFilesMax ?? share(2)),
    producerBudget: new ProducerBudget(options.brokerProducersMax),
    indexes: new IndexCache(indexCacheBytesMax),
    producerExpiryMs: options.producerExpiryMs,
    checkpointIntervalBytes: options.checkpointIntervalBytes ?? checkpointIntervalBytes,
    onDamaged: () => {},
  };
}
