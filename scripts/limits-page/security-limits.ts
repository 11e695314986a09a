// Rows of docs/limits.md for logins, users, ACLs and the audit log.

import * as requests from "../../packages/client/src/security-admin/requests.ts";
import * as syncBrokers from "../../packages/client/src/security-admin/sync-brokers.ts";
import * as controller from "../../packages/controller/src/limits.ts";
import * as model from "../../packages/model/src/index.ts";
import * as acceptor from "../../packages/runtime/src/node/tls/acceptor.ts";
import * as security from "../../packages/security/src/limits.ts";
import * as grpc from "../../packages/transport-grpc/src/limits.ts";
import * as kafka from "../../packages/transport-kafka/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

const { userFailures, addressFailures } = security;

export const securitySections: readonly Section[] = [
  {
    title: "Security",
    limits: [
      constant(acceptor, "tlsHandshakeMsMax", "TLS handshake", "connection closes"),
      constant(acceptor, "pendingHandshakesMax", "TLS handshakes in progress per listener", "the oldest closes"),
      constant(security, "loginMsMax", "Time until a connection logs in", "connection closes"),
      constant(
        security,
        "unauthenticatedBytesMax",
        "Buffered requests of a connection before its login; gRPC headers may add half as much",
        "gRPC flow control; a Kafka connection closes",
      ),
      constant(security, "unauthenticatedConnectionsMax", "Connections that have not logged in", "the oldest closes"),
      constant(grpc, "sessionlessStreamsMax", "Login and health streams per gRPC connection without a login", "THROTTLING_QUOTA_EXCEEDED"),
      constant(kafka, "unauthenticatedLogLinesPerMinute", "Log lines about Kafka connections without a login", "further ones are counted"),
      constant(grpc, "callerLoginMsMax", "The SDK's login, including its token function", "the call is retried"),
      constant(security, "loginMessageBytesMax", "One SASL message or authorization header", "SASL_AUTHENTICATION_FAILED"),
      constant(security, "failedLoginDelayMs", "Delay of the response to a failed login", "always applies"),
      constant(security, "waitingPasswordsMax", "PLAIN passwords waiting to be checked", "THROTTLING_QUOTA_EXCEEDED"),
      constant(security, "sessionsPerConnectionMax", "Logins in use on one gRPC connection", "the oldest ends"),
      constant(security, "sessionTokenMs", "Age of a gRPC session token", "the client logs in again"),
      constant(model, "usersMax", "Users per cluster", "POLICY_VIOLATION"),
      constant(model, "userNameBytesMax", "User name", "UNACCEPTABLE_CREDENTIAL"),
      constant(requests, "passwordBytesMax", "Password set through the SDK or the CLI", "UNACCEPTABLE_CREDENTIAL"),
      constant(model, "scramIterationsMax", "SCRAM iterations, from 4,096", "UNACCEPTABLE_CREDENTIAL"),
      constant(model, "aclsMax", "ACLs per cluster", "POLICY_VIOLATION"),
      constant(model, "aclResourceNameBytesMax", "Resource name in an ACL", "INVALID_REQUEST"),
      constant(model, "quotasMax", "Users with a quota", "POLICY_VIOLATION"),
      constant(controller, "requestSecurityChangesMax", "Users, ACLs, filters or quotas per controller request", "INVALID_REQUEST"),
      constant(kafka, "aclFiltersMax", "Filters per DeleteAcls request", "POLICY_VIOLATION"),
      constant(syncBrokers, "syncAccessMsMax", "The SDK's wait for all brokers to enforce a change", "the call succeeds"),
      constant(grpc, "quotaDebtMsMax", "A gRPC producer's excess over its rate", "even granted credit waits"),
      constant(grpc, "throttledFetchMsMax", "Extra wait of a throttled gRPC fetch", "empty response"),
      constant(kafka, "throttleMsMax", "Throttle time in a Kafka response", "capped; the connection stays muted"),
      constant(security, "auditWindowMs", "Time in which an identical audit event is written once", "repeats are counted"),
      constant(
        security,
        "auditEventsMax",
        "Distinct logins or denials of a user, or failed logins of an address, in that time",
        "further ones are counted",
      ),
      constant(security, "auditSourcesMax", "Users or addresses with such a budget", "further ones share one"),
    ],
    notes: [
      `An address may fail ${userFailures.burst} logins for one user and then ${userFailures.perSecond} per second, and ${addressFailures.burst} for all users and then ${addressFailures.perSecond} per second.`,
      "Further attempts get THROTTLING_QUOTA_EXCEEDED.",
    ],
  },
];
