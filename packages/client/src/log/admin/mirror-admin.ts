// `varve.admin.mirrors`: copies another cluster's topics into this one, at the same offsets.

import type { MirrorAction, MirroredTopicStatus, MirrorPlan, MirrorStatus, SourceLogin } from "@varve/api";
import { ClusterError, encodeUtf8, type MirrorKey, parseMirrorConfig } from "@varve/model";
import { murmur2 } from "@varve/record";
import { sleep } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { BrokerCall } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";

export type { MirroredTopicStatus, MirrorPlan, MirrorStatus };

export interface MirrorSpec {
  readonly name: string;
  /**
   * The source cluster: `kafka://host:port` or `varve://host:port`, with commas between several
   * brokers.
   */
  readonly from: string;
  /**
   * The topics to copy, such as "orders,logs-*,!logs-debug". Default: all. If the source is a Varve cluster,
   * copying all topics makes this cluster its standby, a full copy for failover.
   */
  readonly topics?: string | undefined;
  /** Whether to copy the source cluster's ACLs too. A standby (a mirror of a whole Varve cluster) always does. */
  readonly acls?: boolean | undefined;
  /**
   * Whether to copy the source cluster's schemas too, with their ids. A standby (a mirror of a whole Varve
   * cluster) always does.
   */
  readonly schemas?: boolean | undefined;
  /**
   * For a former primary that returns as a mirror after a failover: whether to delete the records
   * that it has written and the source lacks.
   */
  readonly discard?: boolean | undefined;
  readonly replicationFactor?: number | undefined;
  /**
   * When ACLs are copied from Kafka: maps each source principal to the users here that get its ACLs, as in `{
   * "User:CN=app,OU=hr": "User:hr", "Group:ops": ["User:ada", "User:bo"] }`.
   */
  readonly principals?: Readonly<Record<string, string | readonly string[]>> | undefined;
  /**
   * TLS for the connections to the source. `ca`, `cert` and `key` are PEM texts, which the cluster
   * stores. `serverName` is the name that every broker's certificate must have, in place of its
   * host.
   */
  readonly tls?: boolean | { readonly [Part in "ca" | "cert" | "key" | "serverName"]?: string | undefined } | undefined;
  /** The user name and password with which the mirror logs in to the source. */
  readonly auth?:
    | (Omit<SourceLogin, "mechanism"> & { readonly mechanism?: SourceLogin["mechanism"] | undefined })
    | undefined;
  /** In place of `auth`: logs in with tokens from the client-credentials grant. It needs `tls`. */
  readonly oauth?:
    | {
        /**
         * The OAuth token endpoint: an https URL, whose host is in the nodes'
         * `mirror.allowed.hosts`.
         */
        readonly tokenUrl: string;
        readonly clientId: string;
        readonly clientSecret: string;
        readonly scope?: string | undefined;
        /** The API for which the token is requested. Auth0 needs it. */
        readonly audience?: string | undefined;
        /** PEM text of the CAs to trust for `tokenUrl`, instead of the public ones. */
        readonly ca?: string | undefined;
        /** SASL extensions for a Kafka source, such as `logicalCluster`. */
        readonly extensions?: Readonly<Record<string, string>> | undefined;
      }
    | undefined;
}

export interface PromoteOptions extends CallOptions {
  /**
   * Makes the mirrored topics writable with what has been copied so far, without waiting to catch up with the
   * source cluster. Use it when the source is lost.
   */
  readonly force?: boolean | undefined;
  /**
   * Makes only the mirrored topics that match this pattern writable, such as "orders,logs-*". The mirror goes on
   * copying the others.
   */
  readonly topics?: string | undefined;
  /** Called about every second while a mirror's promotion is waiting, with a text that says what it waits for. */
  readonly onWait?: ((cause: string) => void) | undefined;
}

const promotePollMs = 500;
/**
 * Promoting only some of a mirror's topics moves them to a new mirror, which is named after the first. This many
 * characters of the first name are kept, which leaves space for a suffix within the limit of 249.
 */
const splitNameLengthMax = 240;

/**
 * Manages mirrors, which copy another cluster's topics at the same offsets. Available as
 * `varve.admin.mirrors`.
 */
export class MirrorAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Creates a mirror, which copies another cluster's topics into this one. For an existing mirror it replaces the
   * definition, and resumes paused topics.
   * @throws {ClusterError} if the source cannot be read, or a topic in this cluster conflicts with one to be
   * copied.
   */
  async create(spec: MirrorSpec, options: CallOptions & { readonly validateOnly?: boolean } = {}): Promise<MirrorPlan> {
    const definition = { name: spec.name, config: configOf(spec), validateOnly: options.validateOnly ?? false };
    parseMirrorConfig(definition.name, definition.config, "given");
    return this.#context.brokers.change(
      `creating mirror ${spec.name}`,
      ({ admin }, signal) => admin.saveMirror(definition, signal),
      options.signal,
    );
  }

  list({ signal }: CallOptions = {}): Promise<readonly MirrorStatus[]> {
    return this.#context.brokers.lookUp(
      "describing mirrors",
      ({ admin }, within) => admin.describeMirrors(within),
      signal,
    );
  }

  /**
   * Makes a mirror's topics writable in this cluster, and removes the mirror. Without `force` it first waits, for
   * as long as it takes, until everything is copied and the source has stopped changing. Aborting the signal
   * during that wait cancels the promotion.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  async promote(name: string, { topics, ...options }: PromoteOptions = {}): Promise<void> {
    if (topics === undefined) {
      for (const other of await this.list({ signal: options.signal }))
        if (isSplitFrom(name, other)) await this.#promoteAll(other.name, options);
      return this.#promoteAll(name, options);
    }
    // The topics wait in a mirror of their own. Its name follows from the pattern, so a repeated call finds it.
    const hash = murmur2(encodeUtf8(topics)) >>> 0;
    const newName = `${name.slice(0, splitNameLengthMax)}.${hash.toString(16).padStart(8, "0")}`;
    await this.#change(name, { kind: "split", topics, newName }, options);
    await this.#promoteAll(newName, options);
  }

  /** Stops copying, and all calls to the source, until `resume`. @throws {ClusterError} RESOURCE_NOT_FOUND */
  pause(name: string, options: CallOptions = {}): Promise<void> {
    return this.#change(name, { kind: "pause" }, options);
  }

  /** Resumes a paused mirror. @throws {ClusterError} RESOURCE_NOT_FOUND */
  resume(name: string, options: CallOptions = {}): Promise<void> {
    return this.#change(name, { kind: "resume" }, options);
  }

  /**
   * Removes a mirror, and deletes the topics that it has copied. The ACLs and schemas that it has copied stay.
   * @throws {ClusterError} RESOURCE_NOT_FOUND; POLICY_VIOLATION for a standby (a mirror of a whole Varve cluster), and
   * without `force` if a copy may be the last one, because the source is unreachable or lacks its records.
   */
  async remove(
    name: string,
    options: CallOptions & { readonly validateOnly?: boolean; readonly force?: boolean } = {},
  ): Promise<void> {
    const { signal, validateOnly, force } = options;
    for (const mirror of force ? [] : await this.list({ signal }))
      if (!mirror.isStandby && (mirror.name === name || isSplitFrom(name, mirror))) rejectIfLastCopy(mirror);
    await this.#change(name, { kind: "remove" }, options);
    // The mirror ends as a promotion without topics.
    const isEnding = (one: MirrorStatus) => one.isPromoting && (one.name === name || isSplitFrom(name, one));
    while (!validateOnly && (await this.list({ signal })).some(isEnding))
      await sleep(this.#context.ports.clock, promotePollMs, signal);
  }

  #change(
    name: string,
    given: Pick<MirrorAction, "kind"> & Partial<MirrorAction>,
    { validateOnly = false, signal }: CallOptions & { readonly validateOnly?: boolean },
  ): Promise<void> {
    const request = { name, topics: "", newName: "", ...given, validateOnly };
    const change: BrokerCall<void> = ({ admin }, within) => admin.changeMirror(request, within);
    return this.#context.brokers.change(`changing mirror ${name}`, change, signal);
  }

  async #promoteAll(name: string, { force = false, onWait, signal }: PromoteOptions): Promise<void> {
    const { brokers, ports } = this.#context;
    const ask = () =>
      brokers.lookUp(
        `promoting mirror ${name}`,
        ({ admin }, within) => admin.promoteMirror(name, force, within),
        signal,
      );
    // After an attempt with an unknown outcome, a missing mirror is a promoted one.
    const existed = (await this.list({ signal })).some((mirror) => mirror.name === name);
    try {
      for (;;) {
        const cause = await ask();
        onWait?.(cause);
        await sleep(ports.clock, promotePollMs, signal);
      }
    } catch (error) {
      if (!(existed && error instanceof ClusterError && error.code === "RESOURCE_NOT_FOUND")) throw error;
    }
  }
}

/**
 * Whether `other` is a temporary mirror that was split off the mirror `name`, by a promotion of only some topics
 * that has not finished.
 */
export function isSplitFrom(name: string, other: MirrorStatus): boolean {
  return (
    other.topicPattern === "!*" && /^(.+)\.[0-9a-f]{8}$/.exec(other.name)?.[1] === name.slice(0, splitNameLengthMax)
  );
}

function configOf(spec: MirrorSpec): Map<string, string> {
  const { name, from, topics, acls, schemas, discard, replicationFactor, principals, tls, auth, oauth, ...rest } = spec;
  const { ca, cert, key, serverName, ...otherTls } = typeof tls === "object" ? tls : {};
  const { mechanism, username, password, ...otherAuth } = auth ?? {};
  const { tokenUrl, clientId, clientSecret, scope, audience, ca: oauthCa, extensions, ...otherOauth } = oauth ?? {};
  const [unknown] = Object.keys({ ...rest, ...otherTls, ...otherAuth, ...otherOauth });
  if (unknown !== undefined) throw new ClusterError("INVALID_CONFIG", `mirror ${name}: there is no option ${unknown}`);
  const users = Object.entries(principals ?? {}).map(([principal, targets]) => [principal, [targets].flat()]);
  const values: Record<MirrorKey, unknown> = {
    from,
    topics,
    acls,
    schemas,
    discard,
    "replication.factor": replicationFactor,
    tls: Boolean(tls),
    "tls.ca": ca,
    "tls.cert": cert,
    "tls.key": key,
    "tls.server.name": serverName,
    "sasl.mechanism": oauth === undefined ? mechanism : "OAUTHBEARER",
    "sasl.username": username,
    "sasl.password": password,
    "oauth.token.url": tokenUrl,
    "oauth.client.id": clientId,
    "oauth.client.secret": clientSecret,
    "oauth.scope": scope,
    "oauth.audience": audience,
    "oauth.ca": oauthCa,
    "oauth.extensions": extensions && JSON.stringify(extensions),
    principals: users.length > 0 ? JSON.stringify(Object.fromEntries(users)) : undefined,
  };
  return new Map(Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]])));
}

function rejectIfLastCopy({ name, topics, problems }: MirrorStatus): void {
  const topic = topics.find(({ state }) => state === "paused" || state === "ended");
  const cause = topic === undefined ? problems[0] : `topic ${topic.name} is ${topic.state}: ${topic.problem}`;
  if (cause === undefined) return;
  const remedy = "promote it with force to keep the topics, or remove it with force to delete them";
  throw new ClusterError(
    "POLICY_VIOLATION",
    `mirror ${name} may hold the last copy of its records (${cause}); ${remedy}`,
  );
}
