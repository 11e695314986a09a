// The security clients of a secure seed: an admin, a user who is never granted anything, and guests
// whose access is granted and revoked. Checks A1 to A4.

import { type AclSpec, ChangeError, connect, type Varve } from "@varve/client";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type ClientContext, type ClientLoop, SimClient } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { SecurityChanges } from "./changes.ts";
import { type Login, type SecurityPlan, simulatedHashing, superUser } from "./plan.ts";
import { type ProbeOutcome, Prober } from "./prober.ts";

const pollMs = 100;
const probePauseMs = 400;
const guestPauseMs = 1_500;
/** Former guests that keep probing. */
const formerGuestsMax = 3;
const stranger: Login = { username: "stranger", password: "stranger-password" };
const accessError = /AUTHENTICATION_FAILED|AUTHORIZATION_FAILED/;
/** A seed that lacks one of these counters proves nothing. */
const requiredCounters = [
  "change.ok",
  "guest.read.served",
  "stranger.write.TOPIC_AUTHORIZATION_FAILED",
  "guest-revoked",
];

/** A client that must be denied. One that may log in must still not read or write. */
interface Outsider {
  readonly role: "stranger" | "anonymous" | "removed" | "revoked";
  readonly name: string;
  readonly prober: Prober;
}

export class SecurityWorkload {
  /** The simulation starts them. */
  readonly clients: readonly SimClient[];
  readonly #sim: WorkloadHost;
  readonly #plan: SecurityPlan;
  readonly #changes = new SecurityChanges();
  #isSetUp = false;

  constructor(sim: WorkloadHost, plan: SecurityPlan) {
    this.#sim = sim;
    this.#plan = plan;
    this.clients = [
      this.#client("admin", (context) => this.#administer(context)),
      this.#client("strangers", (context) => this.#probeAsStrangers(context)),
      this.#client("guests", (context) => this.#hostGuests(context)),
    ];
  }

  /** Whether every broker knows the workload's user and ACLs. From then on, none may reject it. */
  get isSetUp(): boolean {
    return this.#isSetUp;
  }

  /** Checks the stored state after the last restart, and that the workload was never denied. */
  async audit(): Promise<void> {
    const sim = this.#sim;
    const auditor = this.#client("auditor", async (context) => {
      await using varve = await this.#connectAsSuperUser(context);
      await this.#retry(context, () => this.#changes.checkListings(context, varve));
      await this.#retry(context, () => this.#changes.checkPasswords(context));
    });
    auditor.start();
    await sim.waitFor("users, ACLs or quotas cannot be read", () => auditor.isDone);
    const { counts } = sim.world.trace;
    for (const counter of counts.keys()) {
      const isExpected = /^security\.(stranger|anonymous|removed|revoked)\./.test(counter);
      if (accessError.test(counter) && !isExpected) sim.report(describeViolation("A4", `${counter} happened`));
    }
    for (const counter of requiredCounters) {
      if (!counts.has(`security.${counter}`))
        sim.report(`the security workload is inconclusive: ${counter} never happened`);
    }
  }

  async #administer(context: ClientContext): Promise<void> {
    const { shared, ports, random } = context;
    await using varve = await this.#connectAsSuperUser(context);
    const { login, changePauseMs } = this.#plan;
    const principal = `User:${login.username}`;
    const acls: readonly AclSpec[] = [
      { principal, operation: "all", resourceType: "topic", resourceName: "*" },
      { principal, operation: "all", resourceType: "group", resourceName: "*" },
      { principal, operation: "alter", resourceType: "cluster" },
    ];
    const { security } = varve.admin;
    for (const { username, password } of [stranger, login]) {
      await this.#retry(
        context,
        async () => this.#committed.users.has(username) || security.createUser(username, password),
      );
    }
    await this.#retry(context, () => security.createAcls(acls));
    await this.#awaitApplied(context, (image) => hasAcl(image, login));
    this.#isSetUp = true;
    while (!shared.isOver()) {
      await sleep(ports.clock, random.exponential(changePauseMs));
      if (random.chance(0.8)) await this.#changes.changeOne(context, varve);
      else await this.#attempt(() => this.#changes.checkListings(context, varve));
    }
  }

  async #probeAsStrangers(context: ClientContext): Promise<void> {
    const { shared, random } = context;
    await using named = new Prober(context, this.#sim.observer, stranger);
    await using anonymous = new Prober(context, this.#sim.observer, undefined);
    while (!shared.isOver()) {
      const [role, prober] = random.chance(0.8) ? (["stranger", named] as const) : (["anonymous", anonymous] as const);
      await this.#expectDenial(context, { role, name: role, prober });
    }
  }

  /** Former guests keep probing meanwhile, to catch a broker that forgets a revocation. */
  async #hostGuests(context: ClientContext): Promise<void> {
    const { shared, ports, random } = context;
    await using varve = await this.#connectAsSuperUser(context);
    const former: Outsider[] = [];
    const probing = (async () => {
      while (!shared.isOver())
        await (former.length > 0 ? this.#expectDenial(context, random.pick(former)) : sleep(ports.clock, probePauseMs));
    })();
    for (let count = 1; !shared.isOver(); count += 1) {
      await sleep(ports.clock, random.exponential(guestPauseMs));
      const guest = { username: `guest-${count}`, password: `guest-password-${count}` };
      const prober = new Prober(context, this.#sim.observer, guest);
      const role = await this.#hostGuest(context, varve, guest, prober);
      if (role === undefined) await prober[Symbol.asyncDispose]();
      else former.push({ role, name: guest.username, prober });
      if (former.length > formerGuestsMax) await former.shift()!.prober[Symbol.asyncDispose]();
    }
    await probing;
    for (const { prober } of former) await prober[Symbol.asyncDispose]();
  }

  /** Grants access, uses it and revokes it. @returns undefined if a change was not acknowledged. */
  async #hostGuest(
    context: ClientContext,
    varve: Varve,
    guest: Login,
    prober: Prober,
  ): Promise<Outsider["role"] | undefined> {
    const { security } = varve.admin;
    const { username, password } = guest;
    const principal = `User:${username}`;
    const acl = {
      principal,
      operation: "all",
      resourceType: "topic",
      resourceName: "t",
      patternType: "prefixed",
    } as const;
    if (!(await this.#attempt(() => security.createUser(username, password)))) return undefined;
    if (!(await this.#attempt(() => security.createAcls([acl])))) return undefined;
    await this.#awaitApplied(context, (image) => hasAcl(image, guest));
    for (let count = 0; count < 3; count += 1) this.#count("guest.read", await prober.read());

    const how = context.random.pick(["remove", "recreate", "revoke"] as const);
    const revoke = () => (how === "revoke" ? security.deleteAcls({ principal }) : security.deleteUser(username));
    if (!(await this.#attempt(revoke))) return undefined;
    await this.#awaitApplied(context, (image) =>
      how === "revoke" ? !hasAcl(image, guest) : !image.users.has(username),
    );
    // The name and its ACL are valid again, but the old password and sessions must not be.
    if (how === "recreate") await this.#attempt(() => security.createUser(username, "another-password"));
    this.#sim.world.trace.count("security.guest-revoked");
    return how === "revoke" ? "revoked" : "removed";
  }

  async #expectDenial({ ports, random }: ClientContext, { role, name, prober }: Outsider): Promise<void> {
    const mayLogIn = role === "stranger" || role === "revoked";
    const probe = random.pick(mayLogIn ? (["read", "write"] as const) : (["read", "write", "identify"] as const));
    const outcome = await prober[probe]();
    this.#count(`${role}.${probe}`, outcome);
    const invariant = role === "stranger" || role === "anonymous" ? "A2" : "A3";
    if (outcome === "served") this.#sim.report(describeViolation(invariant, `${name} (${role}) was able to ${probe}`));
    await sleep(ports.clock, random.exponential(probePauseMs));
  }

  async #connectAsSuperUser(context: ClientContext): Promise<Varve> {
    await this.#awaitApplied(context, ({ users }) => users.has(superUser.username));
    const options = {
      ports: { ...context.ports, hashing: simulatedHashing },
      auth: superUser,
      requestTimeoutMs: 5_000,
    };
    let varve: Varve | undefined;
    await this.#retry(context, async () => {
      varve = await connect(context.shared.configuration.bootstrap, options);
    });
    return varve!;
  }

  /**
   * A broker that is down will apply all committed metadata before it serves; a starting one may be
   * past that point.
   */
  async #awaitApplied({ ports }: ClientContext, isApplied: (image: MetadataImage) => boolean): Promise<void> {
    const brokers = this.#sim.servers.filter(({ isBroker }) => isBroker);
    const isEverywhere = () =>
      brokers.some(({ isUp }) => isUp) &&
      brokers.every(
        ({ isStarting, view }) => !isStarting && (view === undefined || isApplied(view.broker!.metadata.image)),
      );
    while (!isEverywhere()) await sleep(ports.clock, pollMs);
  }

  get #committed(): MetadataImage {
    return this.#sim.observer.committed!.image;
  }

  async #retry({ ports }: ClientContext, operation: () => Promise<unknown>): Promise<void> {
    while (!(await this.#attempt(operation))) await sleep(ports.clock, 5 * pollMs);
  }

  /** @returns false if the operation failed with a `ClusterError`. */
  async #attempt(operation: () => Promise<unknown>): Promise<boolean> {
    try {
      await operation();
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#count(error instanceof ChangeError ? `change.${error.outcome}` : "call", error.code);
      return false;
    }
  }

  #count(what: string, outcome: ProbeOutcome): void {
    this.#sim.world.trace.count(`security.${what}.${outcome}`);
  }

  #client(name: string, loop: ClientLoop): SimClient {
    return new SimClient(`security-${name}`, this.#sim.world, this.#sim.shared, loop);
  }
}

function hasAcl({ acls }: MetadataImage, { username }: Login): boolean {
  return acls.values().some(({ principal }) => principal === `User:${username}`);
}
