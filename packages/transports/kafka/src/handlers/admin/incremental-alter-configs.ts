// IncrementalAlterConfigs (KIP-339): sets or deletes single settings, and edits lists.

import type { QueueConfigChange, TopicView } from "@varve/api";
import { ClusterError, parseQueueConfig, printValue, queueConfigTable, type TopicConfigKey } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { IncrementalAlterConfigs } from "../../schemas/index.ts";
import { topicDenial } from "../permissions.ts";
import { alterResources } from "./config/alter-resources.ts";
import { parseSettings, type Setting, topicProperties } from "./config/parse.ts";

const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

interface Operation extends Setting {
  readonly configOperation: number;
}

export const incrementalAlterConfigs: Handler<typeof IncrementalAlterConfigs> = {
  schema: IncrementalAlterConfigs,
  handle: (request, context) =>
    alterResources(context, request, {
      isDeletion,
      toGroupEdit,
      async toEdit(settings, topicName, signal) {
        if (settings.some(isListEdit)) {
          await context.api.syncMetadata(signal);
          // Without this permission the view shows defaults, and the edit would overwrite the stored list.
          const denial = topicDenial(context, "describe-configs", { name: topicName });
          if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
        }
        const topic = context.api.viewTopic(topicName);
        const written = settings.filter((setting) => !isDeletion(setting));
        return {
          set: parseSettings(
            written.map((setting) => (setting.configOperation === operations.set ? setting : editList(topic, setting))),
          ),
          // An unknown key cannot be set, so deleting it does nothing.
          unset: settings
            .filter((setting) => isDeletion(setting) && topicProperties.has(setting.name))
            .map(({ name }) => name),
        };
      },
    }),
};

function toGroupEdit(settings: readonly Operation[]): Pick<QueueConfigChange, "set" | "unset"> {
  const written = settings.filter((setting) => !isDeletion(setting));
  const edited = written.find(({ configOperation }) => configOperation !== operations.set);
  if (edited !== undefined) throw new ClusterError("INVALID_CONFIG", `${edited.name} can only be set or deleted`);
  const set = new Map(written.map(({ name, value }) => [name, value!.trim()]));
  // Rejects long keys and values before they are forwarded to the coordinator.
  parseQueueConfig(set);
  return {
    set,
    unset: settings
      .filter((setting) => isDeletion(setting) && Object.hasOwn(queueConfigTable, setting.name))
      .map(({ name }) => name),
  };
}

function isDeletion({ configOperation }: Operation): boolean {
  return configOperation === operations.delete;
}

function isListEdit({ configOperation }: Operation): boolean {
  return configOperation === operations.append || configOperation === operations.subtract;
}

function editList(topic: TopicView | undefined, operation: Operation): Setting {
  const { name, value, configOperation } = operation;
  if (!isListEdit(operation)) throw new ClusterError("INVALID_REQUEST", `unknown config operation ${configOperation}`);
  if (topic === undefined) throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", "the topic does not exist");
  if (topicProperties.get(name)?.type !== "list")
    throw new ClusterError("INVALID_CONFIG", `cannot append to or subtract from ${name}: it is not a list`);
  const items = new Set(listItems(printValue(topic.config[name as TopicConfigKey])));
  for (const item of listItems(value ?? "")) {
    if (configOperation === operations.append) items.add(item);
    else items.delete(item);
  }
  return { name, value: [...items].join(",") };
}

function listItems(text: string): readonly string[] {
  return text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "");
}
