// The `advice` of a problem: what to do, without repeating what its `detail` says.

import { type ClusterError, type ErrorCode, errorTable } from "@varve/model";

const correctIt = "Correct it and try again.";

/** Advice for the error codes whose text in the error table has no remedy after its first sentence. */
const remedies: Readonly<Partial<Record<ErrorCode, string>>> = {
  INVALID_REQUEST: correctIt,
  INVALID_CONFIG: correctIt,
  INVALID_RECORD: correctIt,
  INVALID_PARTITIONS: correctIt,
  UNACCEPTABLE_CREDENTIAL: correctIt,
  DUPLICATE_RESOURCE: correctIt,
  POLICY_VIOLATION: "Ask for less, or have an operator raise the limit.",
  REQUEST_TIMED_OUT: "It may have taken effect. Check, then try again.",
  NETWORK_EXCEPTION: "The request may have taken effect. Check, then try again.",
  INVALID_REPLICATION_FACTOR: "Choose at most as many replicas as `varve cluster nodes` lists brokers.",
  UNKNOWN_TOPIC_OR_PARTITION: "Check the name with `varve topic ls`, or create the topic.",
  GROUP_ID_NOT_FOUND: "Check the name with `varve group ls` or `varve queue ls`.",
};

export function remedyOf(error: ClusterError): string {
  const { code, help, message } = error;
  // A subclass has its own advice.
  if (help !== errorTable[code].about) return help;
  const denial = code.endsWith("_AUTHORIZATION_FAILED") ? message : "";
  if (denial.includes(", since an ACL denies "))
    return "A deny wins over every allow, so an administrator must delete it.";
  const grant = grantCommand(denial);
  if (grant !== undefined) return `An administrator can grant it with \`${grant}\`.`;
  return remedies[code] ?? help.replace(/^.*?\. (?=[A-Z`])/, "");
}

/**
 * Derives the `varve acl allow` command from a denial's text, which is the only place where brokers name the
 * missing permission.
 * @returns undefined for a name that would need escapes, or that could be taken for a flag.
 */
function grantCommand(denial: string): string | undefined {
  // A name that imitates a denial must not choose what an administrator is told to grant.
  if (denial.split(" lacks the ").length !== 2) return undefined;
  const found =
    /^User:(\w[\w@+=:,./ -]*) lacks the ([a-z-]+) permission on (?:the cluster|(topic|group|transactional-id) "(\w[\w@+=:,./ -]*)")/.exec(
      denial.slice(denial.indexOf("User:")),
    );
  if (found === null) return undefined;
  const [, user, operation, type, name] = found;
  const word = (text: string) => (text.includes(" ") ? `'${text}'` : text);
  return `varve acl allow ${word(user!)} ${operation} ${type === undefined ? "--cluster" : `--${type} ${word(name!)}`}`;
}
