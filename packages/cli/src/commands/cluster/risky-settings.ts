// Finds the changes of topic defaults that put existing topics at risk.

import { type Admin, ClusterError } from "@varve/client";
import {
  exemptTopicKeys,
  isTopicDefaultKey,
  offsetsTopicName,
  parseSetting,
  riskOfChange,
  type TopicConfigKey,
  topicKeyOfDefault,
} from "@varve/model";
import { inChunks } from "../../queries/in-chunks.ts";
import { visibleConfig } from "../../queries/topic-config.ts";

const concurrentCalls = 32;

export interface RiskyChange {
  readonly key: string;
  /** The setting's current value. Like `to`, it is in stored form. */
  readonly from: string;
  readonly to: string;
  readonly effect: string;
  /** The topics that inherit the setting, and those whose settings the user may not read. */
  readonly topics: readonly string[];
  /** Whether ACLs may hide further topics from the user. */
  readonly mayHaveHiddenTopics: boolean;
}

interface Change {
  readonly set: Readonly<Record<string, string>>;
  readonly unset: readonly string[];
}

/**
 * Finds the changes of topic defaults that put existing topics at risk. Omits a change that no topic inherits.
 * @param change the change of cluster settings, already validated.
 */
export async function riskyChanges(admin: Admin, change: Change, signal: AbortSignal): Promise<readonly RiskyChange[]> {
  if (![...Object.keys(change.set), ...change.unset].some(isTopicDefaultKey)) return [];
  const risks = (await admin.settings.describe({ signal })).flatMap(({ key, value: from, layers }) => {
    if (!isTopicDefaultKey(key)) return [];
    const to = change.unset.includes(key)
      ? layers.find(({ source }) => source !== "cluster")!.value
      : storedForm(key, change.set[key] ?? from);
    const effect = riskOfChange(key, from, to);
    return effect === undefined ? [] : [{ key, from, to, effect }];
  });
  if (risks.length === 0) return [];

  const keys = risks.map(({ key }) => topicKeyOfDefault[key]);
  const [listed, mayHaveHiddenTopics] = await Promise.all([admin.listTopics({ signal }), isRestricted(admin, signal)]);
  const names = listed.map(({ name }) => name);
  // The listing omits internal topics. This one inherits the min ISR, and exists once a group has used it.
  if (keys.includes("min.insync.replicas")) {
    const [offsets] = await admin.describeTopics([offsetsTopicName], { signal });
    if (offsets!.kind === "ok") names.push(offsetsTopicName);
  }
  const inherited = await inChunks(names, concurrentCalls, (chunk) =>
    Promise.all(chunk.map((name) => inheritedKeys(admin, name, keys, signal))),
  );
  return risks.flatMap((risk) => {
    const topics = names.filter((_, at) => inherited[at]!.includes(topicKeyOfDefault[risk.key]));
    return topics.length > 0 || mayHaveHiddenTopics ? [{ ...risk, topics, mayHaveHiddenTopics }] : [];
  });
}

function storedForm(key: string, text: string): string {
  const parsed = parseSetting("cluster", key, text);
  if ("problem" in parsed) throw new ClusterError("INVALID_CONFIG", parsed.problem);
  return parsed.text;
}

async function inheritedKeys(
  admin: Admin,
  name: string,
  keys: readonly TopicConfigKey[],
  signal: AbortSignal,
): Promise<readonly TopicConfigKey[]> {
  try {
    const entries = (await visibleConfig(admin, name, signal)) ?? [];
    const configTexts = new Map(entries.filter(({ isSet }) => isSet).map(({ key, value }) => [key, value]));
    const exempt = exemptTopicKeys({ name, configTexts });
    return keys.filter((key) => !configTexts.has(key) && !exempt.includes(key));
  } catch (error) {
    if (error instanceof ClusterError && error.code === "UNKNOWN_TOPIC_OR_PARTITION") return [];
    throw error;
  }
}

/** Whether ACLs apply to the user, so that a topic listing may omit topics which the user may not describe. */
async function isRestricted(admin: Admin, signal: AbortSignal): Promise<boolean> {
  const { isSuperUser, accessControl } = await admin.security.whoAmI({ signal });
  return accessControl === "enforce" && !isSuperUser;
}
