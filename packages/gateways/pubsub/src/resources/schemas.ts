// Stores schemas with their revisions, and checks the messages of a topic that has one.

import { cacheAllowance, type JsonTable, parsedSchemaBytesPerCharacter, type Row, SizedCache } from "@varve/gateway";
import { type AclResource, ClusterError, encodeJson, toHex } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { PayloadCheck } from "@varve/schemas";
import { alreadyExists, invalidArgument, notFound, StatusError } from "../errors.ts";
import { schemaRevisionsMax, schemaTotalBytesMax } from "../limits.ts";
import { parseName } from "../names.ts";
import type { Message } from "../records.ts";
import { refreshCopies } from "./copy-refresher.ts";
import { type Page, type PageRequest, pageOf } from "./paging.ts";
import type { Call, Registries, SchemaSettings, StoredSchema } from "./registries.ts";
import { checkOf, type Definition, encodingNameOf, type Revision, requireCompatible } from "./schema-revisions.ts";

export type SchemaAccess = "describe" | "alter-configs" | "delete";

const revisionIdBytes = 4;

/** The size limit, in heap bytes, of a large node's cache of compiled schema revisions. */
const compiledBytesMax = 67_108_864;

export class Schemas {
  readonly #registries: Registries;
  readonly #table: JsonTable<StoredSchema>;
  /**
   * The compiled validators, keyed by revision object. A node's copy of a schema keeps those objects until the
   * schema changes.
   */
  readonly #checks: SizedCache<Revision, PayloadCheck>;

  constructor(registries: Registries) {
    this.#registries = registries;
    this.#table = registries.schemas;
    this.#checks = new SizedCache(cacheAllowance(registries.gateway.memory, compiledBytesMax));
  }

  async get(call: Call, name: string, access: SchemaAccess): Promise<StoredSchema> {
    return (await this.#row(call, name, access)).value;
  }

  /**
   * Looks up a schema's revision.
   * @param name may end with `@` and a revision's id. Without that it means the latest.
   */
  async revision(call: Call, name: string): Promise<Revision> {
    const at = name.lastIndexOf("@");
    const isRevision = at > name.lastIndexOf("/");
    const { revisions } = await this.get(call, isRevision ? name.slice(0, at) : name, "describe");
    return revisions[isRevision ? indexOf(revisions, name.slice(at + 1)) : 0]!;
  }

  /** Lists one page of the schemas that the caller may describe. */
  list(call: Call, request: PageRequest): Promise<Page<StoredSchema & { readonly name: string }>> {
    return pageOf(
      request,
      async (after) => {
        const { items, more } = await this.#table.list({ prefix: request.prefix, after }, call.signal);
        return { items: items.map(({ key, value }) => ({ ...value, name: key })), more };
      },
      ({ name }) => this.allows(call, name, "describe"),
    );
  }

  allows({ caller }: Call, name: string, access: SchemaAccess): boolean {
    return caller.session.permissions.allows(access, aclResourceOf(name));
  }

  async create(call: Call, name: string, definition: Definition): Promise<Revision> {
    requireAccess(call, name, "alter-configs");
    const revision = this.#newRevision(definition);
    const stored = checkedSize({ revisions: [revision] });
    if ((await this.#table.put(name, stored, 0, call.signal)) === undefined) throw alreadyExists(name);
    audit(call, "create", name);
    return revision;
  }

  async commit(call: Call, name: string, definition: Definition): Promise<Revision> {
    const revision = this.#newRevision(definition);
    await this.update(call, name, (current) => {
      requireCompatible(current.revisions[0]!, revision);
      return { ...current, revisions: [revision, ...current.revisions] };
    });
    return revision;
  }

  /**
   * Deletes one revision of a schema.
   * @returns the latest of the remaining revisions.
   */
  async deleteRevision(call: Call, name: string, id: string): Promise<Revision> {
    const { revisions } = await this.update(call, name, (current) => {
      const rest = current.revisions.toSpliced(indexOf(current.revisions, id), 1);
      if (rest.length === 0) throw invalidArgument("a schema's only revision cannot be deleted; delete the schema");
      return { ...current, revisions: rest };
    });
    return revisions[0]!;
  }

  /**
   * Changes a stored schema.
   * @param change called again after a conflict.
   */
  async update(call: Call, name: string, change: (current: StoredSchema) => StoredSchema): Promise<StoredSchema> {
    for (;;) {
      const { value, version } = await this.#row(call, name, "alter-configs");
      const row = await this.#table.put(name, checkedSize(change(value)), version, call.signal);
      if (row === undefined) continue;
      audit(call, "alter", name);
      await refreshCopies(this.#registries, "schemas", name);
      return row.value;
    }
  }

  async delete(call: Call, name: string): Promise<void> {
    await this.#row(call, name, "delete");
    await this.#table.delete(name, undefined, call.signal);
    audit(call, "delete", name);
    await refreshCopies(this.#registries, "schemas", name);
  }

  /** Validates the schema settings that a topic is about to get. */
  async checkSettings(call: Call, settings: SchemaSettings): Promise<void> {
    const { revisions } = await this.get(call, settings.schema, "describe");
    const { firstRevisionId, lastRevisionId } = settings;
    for (const id of [firstRevisionId, lastRevisionId]) if (id !== "") indexOf(revisions, id);
    if (allowedRevisions(revisions, settings).length === 0)
      throw invalidArgument("first_revision_id must not be later than last_revision_id");
  }

  /**
   * Validates messages against a topic's schema, which needs no ACL on the schema.
   * @returns the messages, with attributes that name the revision that each fits.
   */
  async validate({ signal }: Call, settings: SchemaSettings, messages: readonly Message[]): Promise<Message[]> {
    const cached = await this.#table.cached(settings.schema, signal);
    try {
      return await this.#validate(cached, settings, messages);
    } catch (error) {
      // Another node may just have committed a revision.
      const current = await this.#table.get(settings.schema, signal);
      if (current?.version === cached?.version) throw error;
      return this.#validate(current, settings, messages);
    }
  }

  #checkOf(revision: Revision): PayloadCheck {
    let check = this.#checks.get(revision);
    if (check === undefined) {
      check = checkOf(revision);
      this.#checks.set(revision, check, parsedSchemaBytesPerCharacter * revision.text.length);
    }
    return check;
  }

  async #validate(row: Row<StoredSchema> | undefined, settings: SchemaSettings, messages: readonly Message[]) {
    const { schema, encoding } = settings;
    const revisions = allowedRevisions(row?.value.revisions ?? [], settings);
    if (revisions.length === 0)
      throw new StatusError("FAILED_PRECONDITION", `the topic's schema ${schema}, or a revision of it, was deleted`);
    const slicer = new TimeSlicer(this.#registries.gateway.ports.clock);
    const revisionOf = async ({ data }: Message, at: number): Promise<string> => {
      let latestProblem: string | undefined;
      for (const revision of revisions) {
        if (slicer.shouldYield) await slicer.yieldNow();
        const problem = this.#checkOf(revision)(data, encoding);
        if (problem === undefined) return revision.id;
        latestProblem ??= problem;
      }
      throw invalidArgument(`message ${at} does not fit the schema ${schema}: ${latestProblem}`);
    };
    const validated: Message[] = [];
    for (const [at, message] of messages.entries()) {
      const attributes = new Map(message.attributes)
        .set("googclient_schemaname", schema)
        .set("googclient_schemaencoding", encodingNameOf(encoding))
        .set("googclient_schemarevisionid", await revisionOf(message, at));
      validated.push({ ...message, attributes });
    }
    return validated;
  }

  async #row(call: Call, name: string, access: SchemaAccess): Promise<Row<StoredSchema>> {
    requireAccess(call, name, access);
    const row = await this.#table.get(name, call.signal);
    if (row === undefined) throw notFound(name);
    return row;
  }

  #newRevision({ type, text }: Definition): Revision {
    const { entropy, clock } = this.#registries.gateway.ports;
    const id = toHex(entropy.bytes(revisionIdBytes));
    return { type, text, id, createdAtMs: Math.floor(clock.wallMs()) };
  }
}

/** A schema's ACL resource. As for a snapshot, it is a group with a name that no subscription can have. */
function aclResourceOf(name: string): AclResource {
  const { project, id } = parseName(name, "schemas");
  return { type: "group", name: `pubsub.${project}.-schema.${id}` };
}

function requireAccess({ caller }: Call, name: string, access: SchemaAccess): void {
  const denial = caller.session.permissions.check(access, aclResourceOf(name));
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
}

function audit({ caller }: Call, verb: "create" | "alter" | "delete", name: string): void {
  caller.session.permissions.auditChange(`${verb}-schema`, name, "ok");
}

function indexOf(revisions: readonly Revision[], id: string): number {
  const index = revisions.findIndex((revision) => revision.id === id);
  if (index < 0) throw notFound(`revision ${id.slice(0, 100)}`);
  return index;
}

/**
 * Returns the schema revisions between a topic's first and last allowed revision, the latest first. Empty if
 * either of those was deleted.
 */
function allowedRevisions(revisions: readonly Revision[], { firstRevisionId, lastRevisionId }: SchemaSettings) {
  const find = (wanted: string, fallback: number) =>
    wanted === "" ? fallback : revisions.findIndex(({ id }) => id === wanted);
  const [latest, earliest] = [find(lastRevisionId, 0), find(firstRevisionId, revisions.length - 1)];
  return latest < 0 ? [] : revisions.slice(latest, earliest + 1);
}

function checkedSize(schema: StoredSchema): StoredSchema {
  const bytes = encodeJson(schema).length;
  if (schema.revisions.length <= schemaRevisionsMax && bytes <= schemaTotalBytesMax) return schema;
  const limit = `${schemaRevisionsMax} revisions, of ${schemaTotalBytesMax} bytes in all`;
  throw new StatusError("FAILED_PRECONDITION", `a schema may have ${limit}; delete an old one`);
}
