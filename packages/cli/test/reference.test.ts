// The reference pages match the tables in the code. Run with `-u` to regenerate them.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import {
  type ErrorCode,
  errorTable,
  type Property,
  perBrokerConfigKeys,
  printValue,
  queueConfigTable,
  serverConfigTable,
  settingTables,
  topicConfigTable,
  withUnit,
} from "@varve/model";
import { expect, test } from "vitest";
import { exitCodes, exitOf } from "../src/failures/exit-codes.ts";
import { referencePage, serverExitTable } from "./reference.ts";

const page = (name: string) => fileURLToPath(new URL(`../../../docs/${name}`, import.meta.url));

function printed({ type }: Property, value: unknown): string {
  if (value === Number.MAX_SAFE_INTEGER) return "unlimited";
  return typeof value === "number" ? withUnit(type, value) : printValue(value);
}

function rangeOf(property: Property): string {
  if (!("min" in property)) return "choices" in property ? (property.choices ?? []).join(", ") : "";
  const min = printed(property, property.min);
  return property.max === Number.MAX_SAFE_INTEGER ? `≥ ${min}` : `${min} to ${printed(property, property.max)}`;
}

function settingsTable(table: Readonly<Record<string, Property>>): string {
  const rows = Object.entries(table)
    .filter(([, { about }]) => !about.startsWith("No effect"))
    .map(
      ([key, property]) =>
        `| \`${key}\` | ${printed(property, property.default)} | ${rangeOf(property)} | ${property.about} |`,
    );
  return ["| Setting | Default | Values | Description |", "|---|---|---|---|", ...rows].join("\n");
}

const topicDefaultPattern = /^Default of the topic setting (\S+)\.$/;

/** Lists the server settings that are the defaults of topic settings, and so have the default and values of those. */
function topicDefaults(entries: readonly (readonly [string, Property])[]): string {
  const rows = entries.map(([key, property]) => {
    const topicKey = topicDefaultPattern.exec(property.about)![1]!;
    const topicProperty: Property = topicConfigTable[topicKey as keyof typeof topicConfigTable];
    expect([property.default, rangeOf(property)], key).toEqual([topicProperty.default, rangeOf(topicProperty)]);
    return `| \`${key}\` | \`${topicKey}\` |`;
  });
  return ["| Setting | Is the default of |", "|---|---|", ...rows].join("\n");
}

/** Lists the Kafka settings that are only accepted, grouped by the reason. */
function ignoredSettings(table: Readonly<Record<string, Property>>): string {
  const ignored = Object.entries(table).filter(([, { about }]) => about.startsWith("No effect"));
  const byReason = Map.groupBy(ignored, ([, { about }]) => about.replace("No effect: ", ""));
  return [...byReason]
    .map(([reason, entries]) => `- ${entries.map(([key]) => `\`${key}\``).join(", ")}: ${reason}`)
    .join("\n");
}

/** Errors that get no row: clients and nodes handle them among themselves, or the name and the message say it all. */
const briefErrors: readonly ErrorCode[] = [
  "REPLICA_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
  "INVALID_REQUIRED_ACKS",
  "ILLEGAL_GENERATION",
  "REBALANCE_IN_PROGRESS",
  "ILLEGAL_SASL_STATE",
  "NOT_CONTROLLER",
  "DUPLICATE_SEQUENCE_NUMBER",
  "CONCURRENT_TRANSACTIONS",
  "TRANSACTION_COORDINATOR_FENCED",
  "LOG_DIR_NOT_FOUND",
  "FETCH_SESSION_ID_NOT_FOUND",
  "INVALID_FETCH_SESSION_EPOCH",
  "FETCH_SESSION_TOPIC_ID_ERROR",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "STALE_BROKER_EPOCH",
  "MEMBER_ID_REQUIRED",
  "INVALID_UPDATE_VERSION",
  "INCONSISTENT_TOPIC_ID",
  "INELIGIBLE_REPLICA",
  "FENCED_MEMBER_EPOCH",
  "MISMATCHED_ENDPOINT_TYPE",
  "UNSUPPORTED_ENDPOINT_TYPE",
  "SHARE_SESSION_NOT_FOUND",
  "INVALID_SHARE_SESSION_EPOCH",
  "FENCED_STATE_EPOCH",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
  "NO_REASSIGNMENT_IN_PROGRESS",
  "ELECTION_NOT_NEEDED",
  "DUPLICATE_RESOURCE",
  "TOPIC_ALREADY_EXISTS",
  "INVALID_TXN_STATE",
  "INVALID_REQUEST",
  "UNSUPPORTED_ASSIGNOR",
  "INVALID_CONFIG",
  "INVALID_SESSION_TIMEOUT",
  "OFFSET_METADATA_TOO_LARGE",
  "INVALID_PARTITIONS",
  "INVALID_REPLICATION_FACTOR",
  "INVALID_REPLICA_ASSIGNMENT",
  "INVALID_RECORD",
  "UNACCEPTABLE_CREDENTIAL",
  "TRANSACTIONAL_ID_NOT_FOUND",
  "GROUP_ID_NOT_FOUND",
  "BROKER_ID_NOT_REGISTERED",
  "UNSUPPORTED_SASL_MECHANISM",
  "UNSUPPORTED_COMPRESSION_TYPE",
  "GROUP_AUTHORIZATION_FAILED",
  "CLUSTER_AUTHORIZATION_FAILED",
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "INVALID_COMMIT_OFFSET_SIZE",
  "OPERATION_NOT_ATTEMPTED",
  "PREFERRED_LEADER_NOT_AVAILABLE",
  "GROUP_SUBSCRIBED_TO_TOPIC",
  "SHARE_SESSION_LIMIT_REACHED",
  "INVALID_TRANSACTION_TIMEOUT",
  "UNKNOWN_MEMBER_ID",
  "OFFSET_NOT_AVAILABLE",
  "UNKNOWN_TOPIC_ID",
  "STALE_MEMBER_EPOCH",
  "UNKNOWN_PRODUCER_ID",
  "RESOURCE_NOT_FOUND",
  "BROKER_NOT_AVAILABLE",
  "LEADER_NOT_AVAILABLE",
  "POLICY_VIOLATION",
  "UNSTABLE_OFFSET_COMMIT",
];

test("docs/reference/cli.md matches the command tree", async () => {
  await expect(referencePage()).toMatchFileSnapshot(page("reference/cli.md"));
});

test("docs/reference/settings.md lists the server, topic and queue settings", async () => {
  const clusterSettings = Object.entries<Property>(settingTables.cluster);
  const isTopicDefault = ([, { about }]: [string, Property]) => topicDefaultPattern.test(about);
  const sections = [
    "# Settings",
    "Generated from the tables in `packages/base/model/src/config`. [Operations](../operations.md) explains how to set them.",
    "## Server",
    settingsTable(Object.fromEntries(Object.entries(serverConfigTable).filter(([, { restart }]) => restart))),
    "### Without a restart",
    "These server settings also [change at run time](../operations.md#changing-settings-without-a-restart), with `varve cluster config`.",
    `Only these can be set for a single broker: ${perBrokerConfigKeys.map((key) => `\`${key}\``).join(", ")}.`,
    settingsTable(Object.fromEntries(clusterSettings.filter((entry) => !isTopicDefault(entry)))),
    "The others set the default of a [topic setting](#topic), and take the same values:",
    topicDefaults(clusterSettings.filter(isTopicDefault)),
    "## Topic",
    settingsTable(topicConfigTable),
    "These Kafka settings are accepted and have no effect:",
    ignoredSettings(topicConfigTable),
    "## Queue",
    "Each queue has its own. `varve queue config` shows and changes them.",
    settingsTable(queueConfigTable),
  ];
  await expect(`${sections.join("\n\n")}\n`).toMatchFileSnapshot(page("reference/settings.md"));
});

test("docs/operations.md holds the server's exit codes", () => {
  expect(readFileSync(page("operations.md"), "utf8")).toContain(serverExitTable());
});

test("docs/reference/errors.md lists the error table", async () => {
  const errors = Object.entries(errorTable).sort(([, one], [, other]) => one.code - other.code);
  const isBrief = ([name]: (typeof errors)[number]) => briefErrors.includes(name as ErrorCode);
  const label = ([name, { code, retriable }]: (typeof errors)[number]) => {
    const exit = exitCodes[exitOf(name as ErrorCode)].code;
    return `${code} \`${name}\`${retriable ? " ↻" : ""}${exit === 1 ? "" : ` (exit ${exit})`}`;
  };
  const rows = errors.filter((error) => !isBrief(error)).map((error) => `| ${label(error)} | ${error[1].about} |`);
  const sections = [
    "# Errors",
    "Varve uses Kafka's error numbers and names. The SDK throws a `ClusterError` whose `code` is the name; match on that, since messages may change. ↻ marks a retriable error: the same request may succeed later. The CLI's usual [exit code](cli.md#exit-codes) is 1 unless shown. This page is generated from `packages/base/model/src/error-table.ts`.",
    ["| Error | Meaning |", "|---|---|", ...rows].join("\n"),
    `The rest are self-explanatory, or handled by clients and nodes. \`varve errors NAME\` describes each: ${errors.filter(isBrief).map(label).join(", ")}.`,
  ];
  await expect(`${sections.join("\n\n")}\n`).toMatchFileSnapshot(page("reference/errors.md"));
});
