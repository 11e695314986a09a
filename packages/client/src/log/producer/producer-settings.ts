// Checks a producer's options, and fills in the defaults.

import type { Acks } from "@varve/api";
import { ClusterError, type Codec, codecs } from "@varve/model";
import { producerBounds, type Values, withDefaults } from "../../base/options/options.ts";
import { acksLevels } from "./batch-format.ts";
import type { ProducerOptions } from "./producer-options.ts";

export interface ProducerSettings extends Values<typeof producerBounds> {
  readonly acks: Acks;
  readonly codec: Codec;
  readonly idempotent: boolean | undefined;
  readonly stopOnError: boolean;
  readonly extendOnProgress: boolean;
}

/**
 * Validates a producer's options and fills in the defaults.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function producerSettingsOf(options: ProducerOptions): ProducerSettings {
  const { acks = "all", compression: codec = "none", idempotent, stopOnError = false } = options;
  const { extendOnProgress = options.deliveryTimeoutMs === undefined } = options;
  checkChoices(acks, codec, idempotent);
  if (stopOnError && acks === "none") throw new ClusterError("INVALID_CONFIG", "stopOnError needs acks leader or all");
  const settings = withDefaults(producerBounds, options);
  if (settings.batchBytes > settings.batchBytesMax) {
    throw new ClusterError(
      "INVALID_CONFIG",
      `batchBytes is ${settings.batchBytes}, above batchBytesMax, which is ${settings.batchBytesMax}`,
    );
  }
  if (settings.lingerMs >= settings.deliveryTimeoutMs) {
    const message = `lingerMs is ${settings.lingerMs}; it must be below deliveryTimeoutMs, which is ${settings.deliveryTimeoutMs}`;
    throw new ClusterError("INVALID_CONFIG", message);
  }
  return { ...settings, acks, codec, idempotent, stopOnError, extendOnProgress };
}

/** @throws {ClusterError} INVALID_CONFIG */
export function checkChoices(acks: Acks, codec: Codec, idempotent: boolean | undefined): void {
  if (!acksLevels.includes(acks))
    throw new ClusterError("INVALID_CONFIG", `acks is ${acks}; expected none, leader or all`);
  if (!codecs.includes(codec))
    throw new ClusterError("INVALID_CONFIG", `compression is ${codec}; expected one of ${codecs.join(", ")}`);
  if (acks === "none" && idempotent === true) {
    throw new ClusterError(
      "INVALID_CONFIG",
      "an idempotent producer needs acks; set acks to leader or all, or idempotent to false",
    );
  }
}
