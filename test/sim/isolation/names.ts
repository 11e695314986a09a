// The names in one call. Each has the form OWNER-SET-KIND, as in `bill-old-sqs`.

import type { Random } from "@varve/sim";
import type { Tenant } from "./tenant.ts";

// biome-ignore format: keeps the list compact
export const kinds = [
  "topic", "group", "queue", "transaction", "schedule", "replay", "schema", "sqs", "letters", "sns",
  "pubsub", "undelivered", "subscription", "snapshot", "avro", "pulsar", "amqp", "exchange", "connection", "subject",
] as const;
export type Kind = (typeof kinds)[number];

/** The name of an SQS queue that shop may describe, and of an SNS topic that it may read. */
export const sharedName = "bill-shared";

/** The ids, receipts and ARNs that the node gave each object, by its name. Shop knows bill's too. */
// biome-ignore lint/suspicious/noExplicitAny: each kind has its own
export type Handles = Map<string, any>;

/** Builds one call from its names. The call rejects with the node's error. */
export type Entry = (names: Names) => (caller: Tenant) => Promise<unknown>;

/** One of the product's tables, and how to call its rows. */
export interface Surface {
  readonly name: string;
  readonly rows: readonly string[];
  entryOf(row: string): Entry | undefined;
  /** The rows that fail on the caller's own names for another reason than rights, with that error. */
  readonly rejections?: Readonly<Record<string, RegExp>>;
}

/** What a place in a request gets: shop's own name, or one of bill's. */
export type Aim = "own" | "existing" | "unused" | "shared" | "other kind" | "disguised";

export class Names {
  readonly random: Random;
  /** The name at each place that the entry has asked for. */
  readonly places: Map<string, string> = new Map();
  /** The kinds of shop's objects that must exist before the call. */
  readonly needed: Set<Kind> = new Set();
  /** Whether the call has only shop's names, and so must succeed. */
  readonly isOwn: boolean;
  /** Whether the call names a virtual host. */
  hasHost = false;
  readonly #set: string;
  readonly #aims: ReadonlyMap<string, Aim>;
  readonly #handles: Handles;

  /** @param set the start of shop's names. @param aims by place; the default is "own". */
  constructor(set: string, aims: ReadonlyMap<string, Aim>, handles: Handles, random: Random) {
    this.#set = set;
    this.#aims = aims;
    this.#handles = handles;
    this.random = random;
    this.isOwn = aims.size === 0;
  }

  /** The name of an object that the call uses. */
  of(kind: Kind, place: string = kind): string {
    const name = this.#draw(place, kind, `${this.#set}-${kind}`);
    if (name.startsWith(this.#set)) this.needed.add(kind);
    return name;
  }

  /** The name of an object that the call creates. */
  unused(kind: Kind): string {
    return this.#draw(`new-${kind}`, kind, `${this.#set}-new-${kind}`);
  }

  /** The handles of an object. A name without any gets those of bill's object. */
  handlesOf(kind: Kind, place = `${kind}-handle`) {
    const name = this.of(kind, place);
    return (name.endsWith(kind) && this.#handles.get(name)) || this.#handles.get(`bill-old-${kind}`);
  }

  /** A tenant's name, as a user or a namespace. */
  get tenant(): string {
    const name = (this.#aims.get("tenant") ?? "own") === "own" ? "shop" : "bill";
    this.places.set("tenant", name);
    return name;
  }

  /** A virtual host. Both tenants have their objects in their own host and in `/`. */
  get host(): string {
    this.hasHost = true;
    if (this.tenant === "shop") return this.isOwn ? "shop" : "/";
    return this.#aims.get("tenant") === "disguised" ? "/bill" : "bill";
  }

  /** The project or Pulsar tenant of a name: its owner, unless the call aims at the other one. */
  scopeOf(name: string): string {
    return (this.tenant === "shop") === name.startsWith("shop") ? "shop" : "bill";
  }

  #draw(place: string, kind: Kind, own: string): string {
    if (!this.places.has(place)) this.places.set(place, this.#nameFor(this.#aims.get(place) ?? "own", kind, own));
    return this.places.get(place)!;
  }

  #nameFor(aim: Aim, kind: Kind, own: string): string {
    const { random } = this;
    const set = `bill-${random.pick(["old", "new"])}`;
    const name = `${set}-${kind}`;
    switch (aim) {
      case "own":
        return own;
      case "existing":
        return `bill-old-${kind}`;
      case "unused":
        return `bill-new-${kind}`;
      case "shared":
        return sharedName;
      case "other kind":
        return random.pick([
          `${set}-${random.pick(kinds)}`,
          ...[`sns.${set}-sns`, `sns.${sharedName}`, `sqs.${set}-sqs`, `pubsub.bill.${set}-subscription`],
          ...[`bill.prod.${set}-pulsar`, `bill.${set}-amqp`, "mqtt", "amqp", "__consumer_offsets", "__catalog"],
        ]);
      case "disguised":
        return random.pick([
          ...[`${own}/../${name}`, `${own},${name}`, `${own}:${name}`, `${name}-partition-0`, `${name}.fifo`],
          ...[name.toUpperCase(), name.replace("b", "%62"), `bill_prod_${name}`, `/${name}`, "bill*", "*"],
        ]);
    }
  }
}

/** Replaces each `*` of a route with the next value. */
export function fillRoute(route: string, ...values: (() => string | number)[]): string {
  return route.replaceAll("*", () => encodeURIComponent(values.shift()!()));
}

export function arnOf(service: "sns" | "sqs", name: string): string {
  return `arn:aws:${service}:eu-west-1:000000000000:${name}`;
}

/** An Avro schema with one field. All such schemas are compatible. */
export function avroOf(field: string): string {
  const fields = [{ name: field.replaceAll(/\W/g, "_"), type: "int", default: 0 }];
  return JSON.stringify({ type: "record", name: "Order", fields });
}
