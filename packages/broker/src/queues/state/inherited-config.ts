// Adds to a queue's own settings those that it inherits from the cluster.

import type { QueueConfig } from "@varve/api";
import { effectiveSetting } from "@varve/metadata";
import { queueConfigTable } from "@varve/model";
import type { BrokerContext } from "../../context.ts";

const key = "share.lock.expiry";

export function withInherited({ metadata, settings }: BrokerContext, config: QueueConfig): QueueConfig {
  const value = effectiveSetting(metadata.image, settings, "group.share.lock.expiry");
  return config.has(key) || value === queueConfigTable[key].default ? config : new Map([...config, [key, value]]);
}

/** A loaded queue's settings with the cluster's defaults, which are derived again only when either has changed. */
export class EffectiveConfig {
  current: QueueConfig;
  readonly #broker: BrokerContext;
  /** The group's own settings, from which `current` was last derived. */
  #own: QueueConfig | undefined;
  /** The metadata image that supplied the defaults in `current`. */
  #image: object | undefined;

  constructor(broker: BrokerContext, own: QueueConfig) {
    this.#broker = broker;
    this.current = withInherited(broker, own);
  }

  /**
   * Combines the queue's own settings with the cluster's current defaults.
   * @returns whether `current` has changed.
   */
  update(own: QueueConfig): boolean {
    const { image } = this.#broker.metadata;
    if (own === this.#own && image === this.#image) return false;
    this.#own = own;
    this.#image = image;
    const config = withInherited(this.#broker, own);
    if (config.size === this.current.size && [...config].every(([key, value]) => this.current.get(key) === value))
      return false;
    this.current = config;
    return true;
  }
}
