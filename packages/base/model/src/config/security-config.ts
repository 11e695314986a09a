// Server settings for TLS, authentication and authorization. See docs/security.md.

import type { Table } from "./property.ts";

export const securityConfigTable = {
  "tls.cert.file": {
    type: "text",
    default: "",
    restart: true,
    about:
      "PEM certificate chain of this node. Turns on TLS for every listener. The tls files are reloaded when they change.",
  },
  "tls.key.file": { type: "text", default: "", restart: true, about: "PEM private key of tls.cert.file, unencrypted." },
  "tls.ca.file": {
    type: "text",
    default: "",
    restart: true,
    about: "PEM certificates of the CAs that sign node certificates. Required with TLS and controller.quorum.voters.",
  },
  "tls.client.ca.file": {
    type: "text",
    default: "",
    restart: true,
    about:
      "PEM certificates of the CAs that sign client certificates. Such a client is the user in its common name. Empty disables this login.",
  },
  "tls.cluster.cert.file": {
    type: "text",
    default: "",
    restart: true,
    about:
      "PEM certificate chain for connections between nodes, if clients get another one. Defaults to tls.cert.file.",
  },
  "tls.cluster.key.file": {
    type: "text",
    default: "",
    restart: true,
    about: "PEM private key of tls.cluster.cert.file.",
  },
  "tls.required": {
    type: "boolean",
    default: true,
    restart: true,
    about: "If false, TLS listeners also accept plaintext, and nodes fall back to it. For securing a running cluster.",
  },
  "access.control": {
    type: "choice",
    choices: ["off", "permissive", "enforce"],
    default: "off",
    restart: true,
    about:
      "enforce requires a login and applies ACLs. permissive checks logins, admits anonymous clients and only logs denials.",
  },
  "super.users": {
    type: "list",
    default: [],
    restart: true,
    about: "Users who bypass ACLs, such as User:admin. Required unless access.control is off.",
  },
  "super.user.password.file": {
    type: "text",
    default: "",
    restart: true,
    about: "If the cluster has no users, the first of super.users is created with the password in this file.",
  },
  "allow.everyone.if.no.acl.found": {
    type: "boolean",
    default: false,
    restart: true,
    about:
      "Allow every logged-in user to access a topic or group to which no ACL applies. The cluster resource stays closed.",
  },
  "sasl.enabled.mechanisms": {
    type: "list",
    choices: ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"],
    default: ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"],
    restart: true,
    about: "Login mechanisms. PLAIN and OAUTHBEARER are offered only over TLS, and OAUTHBEARER only with a JWKS URL.",
  },
  "sasl.oauthbearer.jwks.endpoint.url": {
    type: "text",
    default: "",
    restart: true,
    about: "https: or file: URL of the public keys that sign JWTs.",
  },
  "sasl.oauthbearer.jwks.endpoint.ca.file": {
    type: "text",
    default: "",
    restart: true,
    about: "PEM certificates of the CAs to trust for an https: JWKS URL. If empty, Node's CAs are trusted.",
  },
  "sasl.oauthbearer.expected.issuer": {
    type: "text",
    default: "",
    restart: true,
    about: "The iss claim that a JWT must have. Required with a JWKS URL.",
  },
  "sasl.oauthbearer.expected.audience": {
    type: "list",
    default: [],
    restart: true,
    about: "A JWT's audience claim must include one of these. Required with a JWKS URL.",
  },
  "sasl.oauthbearer.audience.claim.name": {
    type: "text",
    default: "aud",
    restart: true,
    about: "The JWT claim that holds the audience. For tokens without aud, name another, such as client_id.",
  },
  "sasl.oauthbearer.sub.claim.name": {
    type: "text",
    default: "sub",
    restart: true,
    about: "The JWT claim that holds the user name.",
  },
  "console.oidc.issuer": {
    type: "text",
    default: "",
    restart: true,
    about: "Issuer URL of the OpenID Connect provider for console logins. Empty disables them.",
  },
  "console.oidc.client.id": {
    type: "text",
    default: "",
    restart: true,
    about: "The console's client id at the provider.",
  },
  "console.oidc.client.secret.file": {
    type: "text",
    default: "",
    restart: true,
    about: "File with the client's secret, read at each login. Empty for a public client.",
  },
  "console.oidc.redirect.url": {
    type: "text",
    default: "",
    restart: true,
    about: "The console's URL as browsers see it. Register it at the provider as the redirect URI.",
  },
  "console.oidc.group.principals": {
    type: "list",
    default: [],
    restart: true,
    about:
      "Rules such as ops=User:operator. A person acts as the principal of the first rule that names one of their groups.",
  },
  "console.oidc.groups.claim.name": {
    type: "text",
    default: "groups",
    restart: true,
    about: "The claim that holds a person's groups. Dots select a nested claim, as in realm_access.roles.",
  },
  "console.oidc.person.claim.name": {
    type: "text",
    default: "sub",
    restart: true,
    about: "The claim that names the person in the console and the audit log, such as email.",
  },
  "console.oidc.scopes": {
    type: "list",
    default: [],
    restart: true,
    about: "Scopes to request besides openid, such as email and groups.",
  },
  "console.oidc.session.ms": {
    type: "ms",
    default: 3_600_000,
    min: 1_000,
    max: 43_200_000,
    restart: true,
    about: "How long a login through the provider lasts. A change of groups applies at the next login.",
  },
  "console.oidc.endpoint.origins": {
    type: "list",
    default: [],
    restart: true,
    about: "Origins besides the issuer's at which the provider may have endpoints.",
  },
  "console.oidc.discovery.url": {
    type: "text",
    default: "",
    restart: true,
    about: "URL of the provider's discovery document. If empty, the usual path below the issuer.",
  },
  "console.oidc.ca.file": {
    type: "text",
    default: "",
    restart: true,
    about: "PEM certificates of the CAs to trust for the provider. If empty, Node's CAs are trusted.",
  },
  "audit.log.file": {
    type: "text",
    default: "",
    restart: true,
    about:
      "File to which logins, denials and admin changes are appended as JSON lines. If empty, they go to the server's log.",
  },
} as const;
securityConfigTable satisfies Table;
