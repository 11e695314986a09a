// Makes this cluster's ACLs follow the source's, and on a standby also its users, quotas and settings. It removes only
// what the source once had.

import type { CopiedChange, SourceAcls } from "@varve/api";
import {
  type CopiedRecord,
  copiedKeyOf,
  copiedRecordsOf,
  decodeForeignRecord,
  encodeRecord,
  type MetadataImage,
  recordProblem,
  settingsOf,
} from "@varve/metadata";
import { aclKey, ClusterError, describeAcl, superUsersOf } from "@varve/model";
import { abridge, alterMirror, type MirrorContext, slices } from "../context.ts";

const requestChangesMax = 500;
const listedProblemsMax = 10;
/**
 * The principal of placeholder ACLs, which stand in for rules that cannot be copied. With
 * `allow.everyone.if.no.acl.found`, a resource without any ACL would be open to all.
 */
const placeholder = "User:varve-mirror-placeholder";

export interface WantedAccess extends Pick<SourceAcls, "warnings" | "problems"> {
  readonly records: readonly CopiedRecord[];
}

/**
 * Reads the ACLs to copy from the source. For a mirror of a whole cluster (a standby), also reads its users,
 * quotas and settings.
 * @throws {ClusterError}
 */
export async function readAccess({ host, source, mirror, signal }: MirrorContext): Promise<WantedAccess> {
  const { acls: exact, held, leftOut, records, warnings, problems } = await source.describeAccess(signal);
  const acls = [...exact, ...held.filter((acl) => host.metadata.image.acls.has(aclKey(acl)))];
  // Under this setting, a resource that has lost its only rule would be open to every user.
  for (const { keyPrefix: _, ...acl } of host.settings["allow.everyone.if.no.acl.found"] ? leftOut : [])
    acls.push({ ...acl, principal: placeholder, host: "*", permission: "deny", operation: "all" });
  for (const acl of acls) {
    const problem = recordProblem({ kind: "acl", acl });
    if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", `the ACL "${describeAcl(acl)}": ${problem}`);
  }
  const distinct = new Map(acls.map((acl) => [aclKey(acl), { kind: "acl", acl } as const]));
  const copied = [...distinct.values(), ...records.map(decodeForeignRecord)].filter((record): record is CopiedRecord =>
    mirror.isStandby ? copiedKeyOf(record) !== undefined : record.kind === "acl",
  );
  return { records: copied, warnings, problems };
}

/**
 * Applies the source's ACLs to this cluster. A mirror of a whole cluster (a standby) also applies its users,
 * quotas and settings. A problem with some rules does not hold back the others, since a revocation must arrive.
 * @throws {ClusterError}
 */
export async function followAccess(
  context: MirrorContext,
  onWarnings: (warnings: readonly string[]) => void,
): Promise<void> {
  const { records, warnings, problems } = await readAccess(context);
  onWarnings(warnings);
  const changes = changesOf(context, context.host.metadata.image, records);
  // The settings of one group are valid only together, so they share a request.
  const units = Map.groupBy(changes, ({ record }) =>
    record.kind === "setting" ? record.resourceName : record,
  ).values();
  for (const some of slices(units, requestChangesMax, ({ length }) => length)) {
    const copied = some
      .flat()
      .map(({ record, isRemoval }): CopiedChange => ({ record: encodeRecord(record), isRemoval }));
    await alterMirror(context, { copied });
  }
  rejectProblems(problems);
}

/**
 * Fails if any problems were found in copying a source cluster's access rules.
 * @throws {ClusterError} INVALID_CONFIG listing the problems, if there are any.
 */
export function rejectProblems(problems: readonly string[]): void {
  if (problems.length > 0)
    throw new ClusterError("INVALID_CONFIG", abridge(problems, listedProblemsMax).join(". Also, "));
}

interface Change {
  readonly record: CopiedRecord;
  readonly isRemoval: boolean;
}

function changesOf({ host, mirror }: MirrorContext, image: MetadataImage, wanted: readonly CopiedRecord[]): Change[] {
  const notes = settingsOf(image, "mirror-notes", mirror.name);
  const local = new Map(Array.from(copiedRecordsOf(image), (record) => [copiedKeyOf(record)!, record]));
  const isSuperUser = (record: CopiedRecord) =>
    record.kind === "user" && superUsersOf(host.settings).includes(record.user.name);
  const changes: Change[] = [];
  for (const given of wanted) {
    const key = copiedKeyOf(given)!;
    const existing = local.get(key);
    local.delete(key);
    // A super user keeps the password that this cluster's operator knows. Schedules name their owner by its id.
    const record =
      given.kind === "user" && existing?.kind === "user" && isSuperUser(given)
        ? { ...given, user: { ...given.user, credentials: existing.user.credentials } }
        : given;
    if (!notes.has(key) || existing === undefined || !isSame(existing, record))
      changes.push({ record, isRemoval: false });
  }
  for (const [key, record] of local)
    if (notes.has(key) && !isSuperUser(record)) changes.push({ record, isRemoval: true });
  return changes.sort((one, other) => Number(grants(one)) - Number(grants(other)));
}

/**
 * Whether the change may widen access. Such changes are applied last, so that no intermediate state
 * allows more than the old or the new rules.
 */
function grants({ record, isRemoval }: Change): boolean {
  return record.kind !== "acl" || (record.acl.permission === "allow") !== isRemoval;
}

function isSame(one: CopiedRecord, other: CopiedRecord): boolean {
  // An ACL is all in its key.
  if (one.kind === "acl") return true;
  if (one.kind === "setting" && other.kind === "setting") return one.value === other.value;
  return encodeRecord(one).join() === encodeRecord(other).join();
}
