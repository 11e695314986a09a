// `varve cluster config`: shows or changes the settings that need no restart.

import type { Admin, SettingDescription } from "@varve/client";
import { countNodes, readableSetting, settingTables } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { missingUnitWarnings } from "../../parsing/missing-units.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import { exitOfPlan } from "../plan.ts";
import type { clusterConfigFlags } from "./config-flags.ts";
import { type RiskyChange, riskyChanges } from "./risky-settings.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof clusterConfigFlags;

/** The most affected topics that the text preview lists per changed setting. JSON output lists all. */
const namedTopicsMax = 20;

export function run(invocation: Invocation<Flags>): Promise<number> {
  const { set, unset, "dry-run": isDryRun } = invocation.flags;
  if (set.length + unset.length > 0) return change(invocation);
  if (isDryRun) throw new UsageError(["--dry-run needs --set or --unset"]);
  return show(invocation);
}

async function show(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, signal } = invocation;
  const { broker } = flags;
  const settings = await withCluster(invocation, ({ admin }) => admin.settings.describe({ broker, signal }));
  if (flags.format === "json") {
    output.json(settings);
    return 0;
  }
  const rows = settings.map(({ key, value, source, layers }) => {
    const file = layers.find((layer) => layer.source === "file");
    const inFile = file === undefined ? "-" : readableSetting(key, file.value);
    const isOverridden = file !== undefined && file.value !== value;
    const builtIn = readableSetting(key, layers.at(-1)!.value);
    return [key, readableSetting(key, value), source, isOverridden ? `${inFile} (overridden)` : inFile, builtIn];
  });
  output.print(table(["SETTING", "VALUE", "FROM", "FILE", "DEFAULT"], rows));
  const notes = settings.flatMap(differences);
  if (notes.length > 0) output.print(`\n${notes.map(printable).join("\n")}`);
  return 0;
}

function differences({ key, differing }: SettingDescription): readonly string[] {
  const groups = Map.groupBy(differing, ({ source, value }) =>
    source === "file"
      ? `started with ${key}=${readableSetting(key, value)}`
      : `set to ${key}=${readableSetting(key, value)}`,
  );
  return Array.from(groups, ([what, brokers]) => {
    const ids = brokers.map(({ brokerId }) => brokerId).join(", ");
    return `${brokers.length === 1 ? `broker ${ids} was` : `brokers ${ids} were`} ${what}`;
  });
}

async function change(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const set = parseTopicSettings("--set", flags.set, "log.retention.ms=1d");
  const { broker, unset, yes, "dry-run": isDryRun } = flags;
  for (const warning of missingUnitWarnings(settingTables.cluster, set)) say(warning);
  const { risks, changed } = await withCluster(invocation, async ({ admin }) => {
    await admin.settings.alter({ set, unset }, { broker, validateOnly: true, signal });
    await warnOfMinIsr(admin, set["min.insync.replicas"], invocation);
    // No topic default can be set for one broker.
    const risks = broker === undefined ? await riskyChanges(admin, { set, unset }, signal) : [];
    const changed = !isDryRun && (yes || risks.length === 0);
    if (changed) await admin.settings.alter({ set, unset }, { broker, signal });
    return { risks, changed };
  });
  if (flags.format === "json") output.json({ broker: broker ?? null, changed, set, unset, risks });
  else {
    for (const risk of risks) output.print(planOf(risk));
    const changes = [
      ...Object.entries(set).map(([key, value]) => `${key}=${value}`),
      ...unset.map((key) => `${key} unset`),
    ];
    const subject = broker === undefined ? "the cluster" : `broker ${broker}`;
    output.print(printable(`${subject} ${changed ? "has" : "could have"} ${changes.join(", ")}`));
  }
  return changed ? 0 : exitOfPlan(invocation, "nothing was changed; add --yes to change it");
}

async function warnOfMinIsr(admin: Admin, text: string | undefined, { say, signal }: Invocation<Flags>): Promise<void> {
  if (text === undefined) return;
  const { brokers } = await admin.describeCluster({ signal });
  const nodeCount = countNodes(brokers.map(({ id }) => id));
  if (Number(text) <= nodeCount) return;
  const cause = `min.insync.replicas is ${text}, but the cluster has ${counted(nodeCount, nodeCount === brokers.length ? "running broker" : "running node")}`;
  say(`varve: warning: ${cause}; a topic with up to ${text} replicas takes writes only while all of them are in sync`);
}

function planOf({ key, from, to, effect, topics, mayHaveHiddenTopics }: RiskyChange): string {
  const named =
    topics.slice(0, namedTopicsMax).map(printable).join(", ") + (topics.length > namedTopicsMax ? ", …" : "");
  return [
    `${key}: ${readableSetting(key, from)} -> ${readableSetting(key, to)}, which ${effect}`,
    ...(topics.length > 0 ? [`  inherited by ${counted(topics.length, "topic")}: ${named}`] : []),
    ...(mayHaveHiddenTopics ? ["  topics that your ACLs hide may inherit it"] : []),
  ].join("\n");
}
