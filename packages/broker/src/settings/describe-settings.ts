// Describes run-time settings, with the source of each value.

import type { BrokerSetting, SettingDescription, SettingLayer, TopicView } from "@varve/api";
import { hasNode, inheritsDefault, type MetadataImage, settingsOf } from "@varve/metadata";
import {
  ClusterError,
  checkSettingResource,
  fileSettings,
  isTopicDefaultKey,
  type NodeId,
  printValue,
  type SettingResource,
  settingTables,
  type TopicConfigKey,
  topicDefaultKeys,
  topicKeyOfDefault,
} from "@varve/model";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { readBarrier } from "../metadata/read-barrier.ts";

/** How long a description of settings waits for the latest metadata. Without a quorum it shows what is applied here. */
const barrierMsMax = 1_000;

type Texts = Pick<ReadonlyMap<string, string>, "get">;

/** Describes settings with their values and sources. Implements `SettingsApi.describeSettings`. */
export async function describeSettings(
  context: BrokerContext,
  resource: SettingResource,
  signal: AbortSignal,
): Promise<readonly SettingDescription[]> {
  checkSettingResource(resource);
  try {
    await attempt(context.clock, barrierMsMax, signal, (within) => readBarrier(context, within));
  } catch (error) {
    if (signal.aborted || !(error instanceof ClusterError)) throw error;
  }
  const { image } = context.metadata;
  const { type, name } = resource;
  const brokerId = type === "broker" ? Number(name) : context.nodeId;
  if (type === "broker" && !hasNode(image, brokerId))
    throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${name} is registered`);
  const file =
    brokerId === context.nodeId ? fileSettings(context.settings) : settingsOf(image, "broker-file", brokerId);
  return Object.entries(settingTables[type === "group" ? "group" : "cluster"]).map(([key, property]) => {
    const layers: readonly SettingLayer[] = [
      ...(type === "cluster" ? [] : layer(type, settingsOf(image, type, name), key)),
      ...(type === "group" ? [] : clusterLayers(image, key, file)),
      { source: "default", value: printValue(property.default) },
    ];
    const inForce = layers[0]!;
    const differing = type === "cluster" ? differingBrokers(image, key, layers) : [];
    const isPerBroker = Object.hasOwn(settingTables.broker, key);
    return { key, ...inForce, layers, differing, isPerBroker, about: property.about };
  });
}

/** Returns the values that apply where a setting is not set. Implements `InspectionApi.inheritedValues`. */
export function inheritedValues(
  image: MetadataImage,
  { name, configTexts }: Pick<TopicView, "name" | "configTexts">,
): ReadonlyMap<TopicConfigKey, readonly SettingLayer[]> {
  const topic = { name, configTexts: new Map(configTexts) };
  const inherited = new Map<TopicConfigKey, readonly SettingLayer[]>();
  for (const key of topicDefaultKeys) {
    const layers = clusterLayers(image, key, undefined);
    if (layers.length > 0 && inheritsDefault(topic, topicKeyOfDefault[key]))
      inherited.set(topicKeyOfDefault[key], layers);
  }
  return inherited;
}

/**
 * The brokers on which a setting was set to another value than the one in force, or whose settings file disagrees
 * with `layers`. A file is listed even if a value set for the cluster overrides the files.
 */
function differingBrokers(
  image: MetadataImage,
  key: string,
  layers: readonly SettingLayer[],
): readonly BrokerSetting[] {
  const builtIn = layers.at(-1)!.value;
  const fromFiles = layers.find(({ source }) => source !== "cluster")!.value;
  const ids = new Set<NodeId>([...image.brokers.keys(), ...[...image.settings.broker.keys()].map(Number)]);
  return [...ids].flatMap((brokerId): BrokerSetting[] => {
    const [own] = layer("broker", settingsOf(image, "broker", brokerId), key);
    if (own !== undefined) return own.value === layers[0]!.value ? [] : [{ brokerId, ...own }];
    const value = settingsOf(image, "broker-file", brokerId).get(key) ?? builtIn;
    return value === fromFiles ? [] : [{ brokerId, source: "file", value }];
  });
}

/**
 * The cluster-wide sources of a setting's value: what was set for the cluster, and then the settings file.
 * @param file is ignored for a topic default, which comes from the brokers' files where they agree.
 */
function clusterLayers(image: MetadataImage, key: string, file: Texts | undefined): readonly SettingLayer[] {
  const files = isTopicDefaultKey(key) ? settingsOf(image, "cluster-file") : file;
  return [...layer("cluster", settingsOf(image, "cluster"), key), ...layer("file", files, key)];
}

function layer(source: SettingLayer["source"], texts: Texts | undefined, key: string): readonly SettingLayer[] {
  const value = texts?.get(key);
  return value === undefined ? [] : [{ source, value }];
}
