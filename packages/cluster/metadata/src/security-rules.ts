// Stateless validation of users and ACL filters. Messages may be sent to clients, and never
// include key material.

import { type AclFilter, aclOperations, aclResourceTypes, credentialProblem, type ScramCredential } from "@varve/model";

const filterChoices = {
  permission: ["allow", "deny"],
  operation: aclOperations,
  resourceType: aclResourceTypes,
  patternType: ["literal", "prefixed", "match"],
} as const;

/** Why a user's credentials are invalid. Undefined if each is valid and has a mechanism of its own. */
export function credentialsProblem(credentials: readonly ScramCredential[]): string | undefined {
  for (const [at, credential] of credentials.entries()) {
    const problem = credentialProblem(credential);
    if (problem !== undefined) return problem;
    if (credentials.findIndex(({ mechanism }) => mechanism === credential.mechanism) !== at) {
      return `there are two ${credential.mechanism} credentials`;
    }
  }
  return undefined;
}

/** Why an ACL filter is invalid. Undefined if every enumerated field that it sets has a known value. */
export function aclFilterProblem(filter: AclFilter): string | undefined {
  for (const field of ["permission", "operation", "resourceType", "patternType"] as const) {
    const choices: readonly string[] = filterChoices[field];
    const value = filter[field];
    if (value !== undefined && !choices.includes(value))
      return `the filter's ${field} must be one of ${choices.join(", ")}`;
  }
  return undefined;
}
