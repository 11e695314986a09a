// Imports the source's schemas with their ids and versions. The registry stays in mode IMPORT until the promotion,
// so that no schema registered here takes an id that the source issues later.

import { type SchemaApi, SchemaError, type VersionedSchema } from "@varve/api";
import { ClusterError, failureOf } from "@varve/model";
import type { MirrorContext } from "../context.ts";

export class SchemaImport {
  readonly #context: MirrorContext;
  /** Whether each version that is known to be here is soft-deleted. */
  readonly #imported = new Map<string, boolean>();

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /** @throws {ClusterError} for the first schema that failed, after trying all. */
  async follow(): Promise<void> {
    const { ports, source, signal } = this.#context;
    const [registry, schemas] = [await ports.loadSchemas(), await source.describeSchemas(signal)];
    if ((await registry.getSettings(undefined, signal)).mode !== "IMPORT")
      await registry.changeSettings({ set: { mode: "IMPORT" }, force: true }, signal);
    const problems: string[] = [];
    const note =
      ({ subject, version }: VersionedSchema) =>
      (error: unknown) => {
        if (!(error instanceof SchemaError)) throw error;
        problems.push(`version ${version} of subject ${subject}: ${failureOf(error).message}`);
      };
    for (const schema of schemas)
      if (!this.#imported.has(keyOf(schema))) await this.#import(registry, schema).catch(note(schema));
    // A schema cannot be deleted before those that reference it.
    for (const schema of schemas.toReversed()) {
      if (!schema.isDeleted || this.#imported.get(keyOf(schema)) !== false) continue;
      const deleted = registry.delete({ subject: schema.subject, version: schema.version }, signal);
      await deleted.then(() => this.#imported.set(keyOf(schema), true), note(schema));
    }
    if (problems.length > 0) throw new ClusterError("INVALID_REQUEST", problems[0]!);
  }

  /** Opens the registry to its own clients. @throws {ClusterError} */
  async finish(): Promise<void> {
    const { ports, signal } = this.#context;
    const registry = await ports.loadSchemas();
    if ((await registry.getSettings(undefined, signal)).mode === "IMPORT")
      await registry.changeSettings({ set: { mode: "READWRITE" } }, signal);
  }

  async #import(registry: SchemaApi, schema: VersionedSchema): Promise<void> {
    const { signal } = this.#context;
    const { subject, version, id, format, text, references, contractJson } = schema;
    const found = await registry
      .getVersion({ subject, version, includeDeleted: true }, signal)
      .catch((error: unknown) => {
        if (!(error instanceof SchemaError)) throw error;
      });
    // Registering a live version again also checks that its id has the same schema here.
    const isDeleted = found?.id === id && found.isDeleted && schema.isDeleted;
    if (!isDeleted)
      await registry.register({ subject, version, id, schema: { format, text, references, contractJson } }, signal);
    this.#imported.set(keyOf(schema), isDeleted);
  }
}

function keyOf({ id, version, subject }: VersionedSchema): string {
  return `${id} ${version} ${subject}`;
}
