// The permissions for wait reports. An error can quote a record, so its text needs the right to read the topic.

import { type ClientWait, type GroupApi, type HealthFinding, placeOfWait, resourceOfWaiter } from "@varve/api";
import type { AclResource } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditOne } from "./batches.ts";

export function guardWaits(groups: GroupApi, caller: Caller): Pick<GroupApi, "reportWaits" | "skipRecord"> {
  // A relay may be waiting for the very right to use a row's topic.
  const mayReport = (wait: ClientWait) =>
    wait.kind === "relay"
      ? caller.allows("write", resourceOfWaiter(wait))
      : [resourceOfWaiter(wait), ...topicsOf(wait)].every((resource) => caller.allows("read", resource));
  return {
    reportWaits: (report, signal) =>
      groups.reportWaits({ ...report, waits: report.waits.filter(mayReport), user: caller.user }, signal),
    async skipRecord(record, signal) {
      caller.require("read", { type: "group", name: record.groupId });
      caller.require("read", { type: "topic", name: record.topic });
      const target = `${record.groupId}: ${placeOfWait(record)}`;
      return auditOne(caller, "skip-record", target, groups.skipRecord(record, signal));
    },
  };
}

/** Removes from a description the waits in hidden topics, and the errors that the caller may not read. */
export function withVisibleWaits<Described extends { readonly waits?: readonly ClientWait[] | undefined }>(
  described: Described,
  caller: Caller,
): Described {
  if (described.waits === undefined) return described;
  const waits = described.waits
    .filter((wait) => topicsOf(wait).every((topic) => caller.allows("describe", topic)))
    .map((wait) =>
      mayReadError(caller, [resourceOfWaiter(wait), ...topicsOf(wait)]) ? wait : { ...wait, lastError: "" },
    );
  return { ...described, waits: waits.length === 0 ? undefined : waits };
}

export function withVisibleError(finding: HealthFinding, caller: Caller): HealthFinding {
  const { clientError, ...rest } = finding;
  return clientError === undefined || mayReadError(caller, finding.resources) ? finding : rest;
}

/** An error that names no topic needs the right to read its group. */
function mayReadError(caller: Caller, resources: readonly AclResource[]): boolean {
  const topics = resources.filter(({ type }) => type === "topic");
  return (topics.length > 0 ? topics : resources).every((resource) => caller.allows("read", resource));
}

function topicsOf({ topic, topics }: ClientWait): readonly AclResource[] {
  return (topic === undefined ? topics : [topic]).map((name) => ({ type: "topic", name }));
}
