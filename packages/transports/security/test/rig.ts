// An `AccessControl` in virtual time, with its state held in plain maps.

import {
  type AccessKey,
  type Acl,
  defaults,
  type QuotaValues,
  type ScramMechanism,
  type ServerConfig,
  scramMechanisms,
  serverConfigTable,
  type User,
} from "@varve/model";
import type { Hashing, LogFields, PeerCertificate } from "@varve/runtime";
import { blockingHashing, nodeCompression } from "@varve/runtime/node";
import {
  AccessControl,
  type ClientConnection,
  type Credentials,
  credentialOfSaltedPassword,
  type Gate,
  type Session,
  saslClient,
  type VerifyToken,
} from "@varve/security";
import { createWorld, noFaults } from "@varve/sim";

export const utf8 = (text: string) => new TextEncoder().encode(text);

export function acl(user: string, operation: Acl["operation"], resourceName: string, rest: Partial<Acl> = {}): Acl {
  return {
    principal: `User:${user}`,
    host: "*",
    permission: "allow",
    operation,
    resourceType: "topic",
    resourceName,
    patternType: "literal",
    ...rest,
  };
}

export class Rig {
  readonly world = createWorld({
    seed: 1,
    compression: nodeCompression,
    faults: noFaults,
    turn: () => new Promise((done) => setImmediate(done)),
  });
  readonly ports = this.world.node("broker").ports;
  readonly audit: LogFields[] = [];
  readonly access: AccessControl;
  /** Why each dropped connection was dropped. */
  readonly drops: string[] = [];
  #users = new Map<string, User>();
  #quotas = new Map<string, QuotaValues>();
  #nextId = 0;

  constructor(config: Partial<ServerConfig> = {}, verifyToken?: VerifyToken, hashing: Hashing = blockingHashing) {
    this.access = new AccessControl({
      ...this.ports,
      config: { ...defaults(serverConfigTable), "access.control": "enforce", "super.users": ["User:admin"], ...config },
      hashing,
      auditLogger: { ...this.ports.logger, info: (_, fields) => void this.audit.push(fields!) } as never,
      verifyToken,
    });
  }

  async addUser(name: string, password: string, userId = `id-${this.#nextId++}`): Promise<void> {
    const credentials = [];
    for (const mechanism of scramMechanisms) {
      const salt = this.ports.entropy.bytes(24);
      const salted = await blockingHashing.pbkdf2(
        mechanism.endsWith("256") ? "sha256" : "sha512",
        utf8(password),
        salt,
        4096,
      );
      credentials.push(credentialOfSaltedPassword(blockingHashing, { mechanism, salt, iterations: 4096 }, salted));
    }
    this.#users = new Map([...this.#users, [name, { name, userId, credentials }]]);
    this.changeAcls([]);
  }

  removeUser(name: string): void {
    this.#users = new Map([...this.#users].filter(([other]) => other !== name));
    this.changeAcls([]);
  }

  removeCredential(name: string, mechanism: ScramMechanism): void {
    const user = this.#users.get(name)!;
    const credentials = user.credentials.filter((credential) => credential.mechanism !== mechanism);
    this.#users = new Map([...this.#users, [name, { ...user, credentials }]]);
    this.changeAcls([]);
  }

  setAccessKeys(name: string, keys: readonly Omit<AccessKey, "createdAtMs">[]): void {
    const accessKeys = keys.map(({ id, secretHash }) => ({ id, secretHash, createdAtMs: 0 }));
    const users = new Map([...this.#users, [name, { ...this.#users.get(name)!, accessKeys }]]);
    this.#users = users;
    const unchanged = { quotas: this.#quotas, clusterSecret: "secret", addedAcls: [], removedAcls: [] };
    this.access.update({ ...unchanged, users, changedUsers: new Set([name]) });
  }

  setQuota(user: string, values: QuotaValues): void {
    this.#quotas = new Map([...this.#quotas, [user, values]]);
    this.changeAcls([]);
  }

  changeAcls(addedAcls: readonly Acl[], removedAcls: readonly Acl[] = []): void {
    this.access.update({ users: this.#users, quotas: this.#quotas, clusterSecret: "secret", addedAcls, removedAcls });
  }

  connect({
    host = "10.0.0.1",
    isTls = true,
    isLoopback = false,
    protocol = "kafka" as ClientConnection["protocol"],
    certificate = undefined as PeerCertificate | undefined,
    receivedBytes = 0,
  } = {}): Gate<undefined> {
    return this.access
      .bareGatekeeper()
      .accept(
        { protocol, address: `${host}:5000`, isTls, isLoopback, certificate, labels: { clientId: "", receivedBytes } },
        (cause) => this.drops.push(cause),
      );
  }

  certificate(commonName: string | undefined, lifetimeMs = 3_600_000): PeerCertificate {
    return { commonName, uris: [], expiresMs: this.ports.clock.wallMs() + lifetimeMs };
  }

  /** A session that needs no stored user. */
  session(user: string, host?: string): Session<undefined> {
    return this.connect({ host, certificate: this.certificate(user) }).implicitSession();
  }

  login(credentials: Credentials, gate = this.connect()): Promise<Session<undefined>> {
    const exchange = async () => {
      const client = saslClient(blockingHashing, credentials, "client-nonce");
      const login = gate.login(credentials.mechanism);
      let session: Session<undefined> | undefined;
      for (let next = await client.next(); !next.done;) {
        const step = await login.step(next.value);
        session = step.session;
        next = await client.next(step.response);
      }
      return session!;
    };
    return this.world.run(exchange());
  }

  [Symbol.dispose](): void {
    this.access.close();
    this.world[Symbol.dispose]();
  }
}
