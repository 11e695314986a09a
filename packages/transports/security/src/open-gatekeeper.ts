// A gatekeeper without logins, ACLs or quotas, for a transport that runs apart from a server.

import { anonymousUser, ClusterError } from "@varve/model";
import type { Gate, Gatekeeper, Permissions, RateQuota, Session } from "./gatekeeper.ts";

export const unlimited: RateQuota = { bytesPerSecond: Number.POSITIVE_INFINITY, charge() {}, delayMs: () => 0 };

export const allPermissions: Permissions = {
  allows: () => true,
  check: () => undefined,
  checkNotDenied: () => undefined,
  isDenied: () => false,
  isGranted: () => true,
  isGrantedAny: () => true,
  isGrantedUnder: () => true,
  allowsKey: () => true,
  checkKey: () => undefined,
  allowsKeyPrefix: () => true,
  checkKeyPrefix: () => undefined,
  auditChange() {},
};

export function openGatekeeper<Services>(services: Services): Gatekeeper<Services> {
  const noLogin = (): never => {
    throw new ClusterError("UNSUPPORTED_SASL_MECHANISM", "this listener has no logins");
  };
  return {
    accept({ protocol }): Gate<Services> {
      const session: Session<Services> = {
        user: anonymousUser,
        principal: { user: anonymousUser, mechanism: "none", host: "", protocol },
        services,
        permissions: allPermissions,
        produceQuota: unlimited,
        fetchQuota: unlimited,
        quotasOf: () => session,
        expiresMs: undefined,
        ended: new AbortController().signal,
        retain: () => () => {},
        token: noLogin,
        watchPassword: () => () => true,
      };
      return {
        mechanisms: [],
        isAuthenticated: true,
        implicitSession: () => session,
        headerSession: () => session,
        passwordSession: async () => session,
        tokenSession: async () => session,
        signatureSession: () => session,
        login: noLogin,
        suspendDeadline: () => () => {},
        close() {},
      };
    },
  };
}
