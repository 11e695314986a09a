// Rows of docs/limits.md for logins, users, ACLs and the audit log.

import * as model from "../../packages/model/src/index.ts";
import * as security from "../../packages/security/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

const { userFailures, addressFailures } = security;

export const securitySections: readonly Section[] = [
  {
    title: "Security",
    limits: [
      constant(security, "loginMsMax", "Time until a connection logs in", "connection closes"),
      constant(security, "unauthenticatedBytesMax", "Buffered input of a connection before its login", "connection closes"),
      constant(security, "unauthenticatedConnectionsMax", "Connections that have not logged in", "the oldest closes"),
      constant(security, "loginMessageBytesMax", "One SASL message or authorization header", "SASL_AUTHENTICATION_FAILED"),
      constant(security, "failedLoginDelayMs", "Delay of the response to a failed login", "always applies"),
      constant(security, "waitingPasswordsMax", "PLAIN passwords waiting to be checked", "THROTTLING_QUOTA_EXCEEDED"),
      constant(security, "sessionsPerConnectionMax", "Logins in use on one gRPC connection", "the oldest ends"),
      constant(security, "sessionTokenMs", "Age of a gRPC session token", "the client logs in again"),
      constant(model, "usersMax", "Users per cluster", "POLICY_VIOLATION"),
      constant(model, "userNameBytesMax", "User name", "UNACCEPTABLE_CREDENTIAL"),
      constant(model, "scramIterationsMax", "SCRAM iterations, from 4,096", "UNACCEPTABLE_CREDENTIAL"),
      constant(model, "aclsMax", "ACLs per cluster", "POLICY_VIOLATION"),
      constant(model, "aclResourceNameBytesMax", "Resource name in an ACL", "INVALID_REQUEST"),
      constant(model, "quotasMax", "Users with a quota", "POLICY_VIOLATION"),
      constant(security, "auditWindowMs", "Time in which an identical audit event is written once", "repeats are counted"),
      constant(security, "auditEventsMax", "Distinct logins, failed logins or denials in that time", "further ones are counted"),
    ],
    notes: [
      `An address may fail ${userFailures.burst} logins for one user and then ${userFailures.perSecond} per second, and ${addressFailures.burst} for all users and then ${addressFailures.perSecond} per second.`,
      "Further attempts get THROTTLING_QUOTA_EXCEEDED.",
    ],
  },
];
