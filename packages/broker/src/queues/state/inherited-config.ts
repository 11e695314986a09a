// Adds to a queue's own settings those that it inherits from the cluster.

import type { QueueConfig } from "@varve/api";
import { settingAcrossUpgrade } from "@varve/metadata";
import { queueConfigTable } from "@varve/model";
import type { BrokerContext } from "../../context.ts";

const key = "share.lock.expiry";

export function withInherited({ metadata, settings }: BrokerContext, config: QueueConfig): QueueConfig {
  const value = settingAcrossUpgrade(metadata.image, settings, "group.share.lock.expiry");
  return config.has(key) || value === queueConfigTable[key].default ? config : new Map([...config, [key, value]]);
}
