// Authentication, ACLs, quotas and the audit log, for every protocol. Design: docs/decisions/0022-security.md.

export { AccessControl, type AccessControlOptions, type AccessUpdate } from "./access-control.ts";
export { gatewayNodePrincipal } from "./acl/node-principals.ts";
export type * from "./gatekeeper.ts";
export type { ExchangeApiFor } from "./guard/exchanges.ts";
export type { BrokerServices, ClientServices, SchemaApiFor } from "./guard/services.ts";
export * from "./limits.ts";
export { generateAccessKey } from "./login/access-keys.ts";
export { type Credentials, type SaslClient, saslClient } from "./login/client.ts";
export type { VerifyToken } from "./login/exchange.ts";
export type { OidcLogins } from "./login/oidc.ts";
export { credentialOfSaltedPassword, deriveCredential, isPasswordOf } from "./login/scram-keys.ts";
export { allPermissions, openGatekeeper, unlimited } from "./open-gatekeeper.ts";
export { TokenBucket } from "./token-bucket.ts";
