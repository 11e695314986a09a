// Errors of logins, users and credentials.

export const securityErrors = {
  UNSUPPORTED_SASL_MECHANISM: {
    code: 33,
    retriable: false,
    about: "The broker does not offer this login mechanism on this connection. The message lists those it offers.",
  },
  ILLEGAL_SASL_STATE: { code: 34, retriable: false, about: "The client sent its login messages in the wrong order." },
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: {
    code: 53,
    retriable: false,
    about:
      "The user lacks a permission on this transactional id. Unless an ACL denies it, an administrator can grant it with `varve acl allow`.",
  },
  SECURITY_DISABLED: {
    code: 54,
    retriable: false,
    about: "Users and ACLs need the server setting access.control. For a local cluster, use `varve up --secure`.",
  },
  SASL_AUTHENTICATION_FAILED: {
    code: 58,
    retriable: false,
    about:
      "The broker needs a login, or rejected this one. Check the user name and password, the token or the client certificate.",
  },
  RESOURCE_NOT_FOUND: {
    code: 91,
    retriable: false,
    about: "The user, credential, schedule, schema or other resource does not exist. Check its name.",
  },
  UNACCEPTABLE_CREDENTIAL: {
    code: 93,
    retriable: false,
    about: "The user name or credential is invalid. The message says what is allowed.",
  },
} as const;
