// The simulated listener behind real access control. Every user is a super user, so only logins and quotas apply.

import type { GroupApi } from "@varve/api";
import { ClusterError, type QuotaValues, type User } from "@varve/model";
import type { MessageConnection } from "@varve/runtime";
import { blockingHashing as hashing } from "@varve/runtime/node";
import { AccessControl, type BrokerServices, credentialOfSaltedPassword } from "@varve/security";
import { type GrpcLimits, messageBytesMax, secureNetwork } from "../src/index.ts";
import { encodeTheirs } from "./contract.ts";
import { onStage, type Stage, topicBytes } from "./rig.ts";

const password = "secret";
const parameters = { mechanism: "SCRAM-SHA-256", salt: new Uint8Array(16), iterations: 4_096 } as const;
export const changedPassword = "changed";
const credentials = await credentialsOf(password);
const changedCredentials = await credentialsOf(changedPassword);

async function credentialsOf(text: string) {
  const salted = await hashing.pbkdf2("sha256", new TextEncoder().encode(text), parameters.salt, parameters.iterations);
  return [credentialOfSaltedPassword(hashing, parameters, salted)];
}

export interface SecureStage extends Stage {
  /** Logs in with SCRAM. */
  connectAs(username: string): MessageConnection;
  removeUser(name: string): void;
  /** Gives the user `changedPassword`, with the same salt. */
  changePassword(name: string): void;
  setQuota(name: string, values: QuotaValues): void;
}

export function basic(username: string, given: string = password): string {
  return `Basic ${btoa(`${username}:${given}`)}`;
}

export function produceRequest(correlation: number, batchBytes = 100, more: object = {}): Uint8Array {
  const entries = [{ topicId: topicBytes, partition: 0, batch: new Uint8Array(batchBytes) }];
  return new Uint8Array(encodeTheirs("ProduceRequest", { correlation, entries, ...more }));
}

export function fetchRequest(correlation: number): Uint8Array {
  const entries = [{ topicId: topicBytes, partition: 0, fromOffset: 0, maxBytes: 1_048_576 }];
  const bounds = { maxWaitMs: 500, minBytes: 1, maxBytes: 1_048_576, creditBytes: 16_777_216 };
  return new Uint8Array(encodeTheirs("FetchRequest", { correlation, entries, ...bounds }));
}

/** Treats every connection as TLS, and a token `NAME:EXPIRES_MS` as valid. The token `outage` finds no signing keys. */
export function onSecureStage(
  play: (stage: SecureStage) => Promise<void>,
  limits: Partial<GrpcLimits> = {},
): Promise<void> {
  let access: AccessControl;
  const users = new Map(["alice", "bob"].map((name): [string, User] => [name, { name, userId: name, credentials }]));
  const quotas = new Map<string, QuotaValues>();
  const update = () =>
    access.update({ users: new Map(users), quotas, clusterSecret: "secret", addedAcls: [], removedAcls: [] });
  const groups = { heartbeat: () => new Promise(() => {}) } as unknown as GroupApi;
  return onStage(
    (stage) => {
      const { clock, entropy, network } = stage.client.ports;
      Object.assign(stage.api.admin, { findTopic: () => undefined });
      return play({
        ...stage,
        connectAs(username) {
          const login = {
            clock,
            entropy,
            hashing,
            credentials: () => ({ mechanism: parameters.mechanism, username, password }),
          };
          return secureNetwork(network, { clock, tls: undefined, login }).connect(stage.listener.address, {
            messageBytesMax,
          });
        },
        removeUser(name) {
          users.delete(name);
          update();
        },
        changePassword(name) {
          users.set(name, { name, userId: name, credentials: changedCredentials });
          update();
        },
        setQuota: (name, values) => void quotas.set(name, values),
      });
    },
    {
      limits,
      groups,
      gatekeeper(services, { ports }) {
        access = new AccessControl({
          ...ports,
          hashing,
          auditLogger: ports.logger,
          verifyToken: async (token) => {
            if (token === "outage") throw new ClusterError("BROKER_NOT_AVAILABLE", "no signing keys");
            return { user: token.split(":")[0]!, expiresMs: Number(token.split(":")[1]) };
          },
          config: {
            "access.control": "enforce",
            "super.users": ["User:alice", "User:bob"],
            "allow.everyone.if.no.acl.found": false,
            "sasl.enabled.mechanisms": ["SCRAM-SHA-256", "PLAIN", "OAUTHBEARER"],
          },
        });
        update();
        const gatekeeper = access.gatekeeper({
          schedules: { apiFor: () => ({}) },
          ...services,
        } as unknown as BrokerServices);
        return { accept: (connection, drop) => gatekeeper.accept({ ...connection, isTls: true }, drop) };
      },
    },
  );
}
