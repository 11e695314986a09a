// Imports the source's schemas with their ids and versions, and follows their deletion.
//
// A record names its schema by id alone, so this cluster must never issue an id that the source has issued, or will.
// The registry is therefore in mode IMPORT, unless its next id is far above the source's.

import {
  type ImportedVersion,
  SchemaError,
  type SchemaImportApi,
  type SourceSchemas,
  type SubjectVersion,
  schemaIdMargin,
  type VersionedSchema,
} from "@varve/api";
import { mirrorsOf, type TopicImage, topicByName } from "@varve/metadata";
import { ClusterError, type MirrorConfig } from "@varve/model";
import type { MirrorContext } from "../context.ts";

export function importsSchemas({ schemas, isStandby }: MirrorConfig): boolean {
  return schemas && !isStandby;
}

export function schemaWarnings({ contextSubjects }: SourceSchemas): string[] {
  return contextSubjects.map(
    (subject) =>
      `the subject ${subject} is left out, since Varve has no schema contexts; do not decode its records with this registry, where their ids may name other schemas`,
  );
}

export class SchemaImport {
  warnings: readonly string[] = ["the source's schemas have not been read lately, so some may be missing here"];
  /** Describes the source's schema versions that could not be imported at the last attempt. */
  missing: readonly string[] = [];
  readonly #context: MirrorContext;
  /** The schema versions whose ids are known to name the same schema in the source and in this cluster. */
  readonly #verified = new Set<string>();
  /**
   * The highest schema id that `skipIds` has reserved. In a failover, this cluster's schema registry
   * skips a range of ids, since the source may still issue them. Remembering the range's end keeps a
   * retry from skipping another range.
   */
  #skippedId: number | undefined;

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /**
   * Imports the source's new schema versions, and applies its deletions.
   * @throws {ClusterError} for the first schema that failed, after trying all.
   */
  async follow(): Promise<void> {
    const { ports, source, signal } = this.#context;
    const registry = await ports.loadSchemas();
    // Read first, so that a version which another mirror has just imported does not look deleted.
    const local = new Map((await registry.listImported(signal)).map((one) => [keyOf(one), one]));
    const schemas = await source.describeSchemas(signal);
    const wanted = new Set(schemas.versions.map(keyOf));
    const missing = new Set(schemas.versions.filter((schema) => !local.has(keyOf(schema))));
    const problems: string[] = [];
    const note = (schema: SubjectVersion & { readonly id: number }) => (error: unknown) => {
      if (!(error instanceof SchemaError)) throw error;
      problems.push(`${describeVersion(schema)}: ${error.message}`);
    };
    try {
      await this.#protectIds(registry, schemas.highestId);
      const sourceIds = new Set(schemas.versions.map(({ id }) => id));
      const gone = [...local.values()].filter(
        (one) => !wanted.has(keyOf(one)) && this.#isImported(one, sourceIds, schemas.highestId),
      );
      const { needed = [], unused = [] } = Object.groupBy(gone, (one) =>
        this.#mayBeNeeded(one) ? "needed" : "unused",
      );
      const { deleted, lost } = await this.#classify(unused, schemas.highestId, [...missing]);
      this.warnings = [
        ...schemaWarnings(schemas),
        ...lost.map((one) => `${describeVersion(one)} is kept: the source lacks it, but shows no deletion`),
        ...needed.map(
          (one) => `${describeVersion(one)} is kept: the source lacks it, but a promoted topic may need it`,
        ),
      ];
      for (const one of deleted) await registry.removeImported(one, signal).catch(note(one));
      for (const schema of schemas.versions) {
        const key = keyOf(schema);
        const isCurrent = local.get(key)?.isDeleted ? schema.isDeleted : local.has(key) && this.#verified.has(key);
        if (isCurrent) {
          this.#verified.add(key);
          continue;
        }
        missing.add(schema);
        // Importing a live version again checks that its id has the same schema here.
        await registry.importVersion(schema, this.#sourceId, signal).then(() => {
          missing.delete(schema);
          this.#verified.add(key);
          local.set(key, {
            ...schema,
            isDeleted: false,
            source: local.has(key) ? local.get(key)!.source : this.#sourceId,
          });
        }, note(schema));
      }
    } finally {
      this.missing = Array.from(missing, describeVersion);
    }
    const unmarked = [...local.values()].filter((one) => one.source === undefined && this.#verified.has(keyOf(one)));
    await registry.markImported(unmarked, this.#sourceId, signal);
    // A schema cannot be deleted before those that reference it.
    for (const schema of schemas.versions.toReversed()) {
      if (!schema.isDeleted || local.get(keyOf(schema))?.isDeleted !== false) continue;
      await registry.delete({ subject: schema.subject, version: schema.version }, signal).catch(note(schema));
    }
    if (problems.length > 0) throw new ClusterError("INVALID_REQUEST", problems[0]!);
  }

  /**
   * Skips a range of schema ids before the registry opens for writes, so that this cluster never
   * issues an id that a source may still issue.
   * @param isSourceDone whether the source is fully copied and has stopped changing. Unless another
   * mirror imports schemas, nothing is skipped then.
   * @throws {ClusterError}
   */
  async skipIds(isSourceDone: boolean): Promise<void> {
    const { host, mirror, ports, signal } = this.#context;
    const others = mirrorsOf(host.metadata.image).filter((one) => one.name !== mirror.name && importsSchemas(one));
    if (isSourceDone && others.length === 0) return;
    const registry = await ports.loadSchemas();
    const highestId = await registry.getHighestId(signal);
    if (highestId === this.#skippedId) return;
    this.#skippedId = highestId + schemaIdMargin;
    await registry.reserveIds(this.#skippedId, signal);
  }

  /** Switches the schema registry from mode IMPORT to READWRITE. @throws {ClusterError} */
  async finish(): Promise<void> {
    const { ports, signal } = this.#context;
    const registry = await ports.loadSchemas();
    if ((await registry.getSettings(undefined, signal)).mode === "IMPORT")
      await registry.changeSettings({ set: { mode: "READWRITE" } }, signal);
  }

  get #sourceId(): string {
    return this.#context.mirror["source.cluster.id"];
  }

  /**
   * Whether a schema version was imported from this mirror's source. Older releases did not record the
   * origin, so for their imports it is inferred from the subject's topic and the source's schema ids.
   */
  #isImported(one: ImportedVersion, sourceIds: ReadonlySet<number>, sourceHighestId: number): boolean {
    if (one.source !== undefined) return one.source === this.#sourceId;
    const { host, mirror } = this.#context;
    const isOfCopy = topicByName(host.metadata.image, topicOf(one) ?? "")?.config["mirror.name"] === mirror.name;
    return this.#verified.has(keyOf(one)) || (isOfCopy && one.id <= sourceHighestId && !sourceIds.has(one.id));
  }

  /**
   * Whether this schema version may be used by a topic that was once mirrored and is now writable in
   * this cluster. Such a version is kept even if the source deletes it.
   */
  #mayBeNeeded(one: ImportedVersion): boolean {
    const { image } = this.#context.host.metadata;
    const isPromoted = (topic: TopicImage | undefined) =>
      topic?.config["mirror.name"] === "" && topic.config["mirror.promoted.epoch"] > 0;
    const name = topicOf(one);
    return name === undefined ? [...image.topics.values()].some(isPromoted) : isPromoted(topicByName(image, name));
  }

  async #protectIds(registry: SchemaImportApi, sourceHighestId: number): Promise<void> {
    const { signal } = this.#context;
    // A promotion skips ids before it opens the registry, so the mode is read first.
    const { mode } = await registry.getSettings(undefined, signal);
    const hasMargin = (await registry.getHighestId(signal)) >= sourceHighestId + schemaIdMargin / 2;
    if (mode !== "IMPORT" && !hasMargin) await registry.beginImport(signal);
    await registry.reserveIds(sourceHighestId, signal);
  }

  /**
   * Sorts the imported schema versions that the source no longer lists into `deleted`, if it confirms
   * their deletion, and otherwise `lost`. Higher ids come first, so that a schema is removed before
   * those that it references.
   */
  async #classify(
    gone: readonly ImportedVersion[],
    sourceHighestId: number,
    missing: readonly VersionedSchema[],
  ): Promise<Record<"deleted" | "lost", ImportedVersion[]>> {
    const { source, signal } = this.#context;
    const [deleted, lost]: [ImportedVersion[], ImportedVersion[]] = [[], []];
    const awaitedIds = new Set(missing.map(({ id }) => id));
    for (const one of gone.toSorted((left, right) => right.id - left.id)) {
      // A registry that has lost its data issues the same ids again. If the id still names the same schema,
      // its new version is imported now, and the next round removes this one.
      const mayBeReissued = one.id > sourceHighestId || awaitedIds.has(one.id);
      (!mayBeReissued && (await source.hasDeletedSchema(one, signal)) ? deleted : lost).push(one);
    }
    return { deleted, lost };
  }
}

/**
 * Returns the topic of a subject named `<topic>-key` or `<topic>-value`. Undefined for other
 * subjects, which any topic may use.
 */
function topicOf({ subject }: SubjectVersion): string | undefined {
  return /^(.+)-(key|value)$/.exec(subject)?.[1];
}

function keyOf({ id, version, subject }: SubjectVersion & { readonly id: number }): string {
  return `${id} ${version} ${subject}`;
}

function describeVersion({ id, version, subject }: SubjectVersion & { readonly id: number }): string {
  return `version ${version} of subject ${subject} (id ${id})`;
}
