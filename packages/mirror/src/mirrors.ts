// Runs this broker's part in every mirror of the metadata, and serves the calls about them.

import type {
  CopyReport,
  MirrorActionRequest,
  MirrorDefinition,
  MirroredOffsets,
  MirrorPlan,
  MirrorPoll,
  MirrorStatus,
} from "@varve/api";
import type { MirrorHost, MirrorService } from "@varve/broker";
import { mirrorOf, mirrorSupervisorOf, mirrorsOf } from "@varve/metadata";
import { ClusterError, failureOf, type MirrorConfig } from "@varve/model";
import { alterMirror, type MirrorContext, type MirrorPorts } from "./context.ts";
import { Copier } from "./copying/copier.ts";
import { OffsetReceiver } from "./group-offsets.ts";
import { exportMirrors, mirrorFindings } from "./monitoring.ts";
import { saveMirror } from "./save-mirror.ts";
import { openSource } from "./sources/open-source.ts";
import { importsSchemas, SchemaImport } from "./supervising/schemas.ts";
import { Supervisor } from "./supervising/supervisor.ts";

/**
 * A background job of a mirror on this broker, which either copies partitions or coordinates the
 * mirror. It has its own connections to the source, and is replaced when the mirror's settings change.
 */
interface Running<Part> {
  readonly mirror: MirrorConfig;
  readonly part: Part;
  stop(): void;
}

export class Mirrors implements MirrorService {
  readonly #host: MirrorHost;
  readonly #ports: MirrorPorts;
  readonly #offsets: OffsetReceiver;
  readonly #copiers = new Map<string, Running<Copier>>();
  readonly #supervisors = new Map<string, Running<Supervisor>>();
  #sequence = 0;

  /**
   * Starts this broker's part in every mirror, and follows the metadata until the broker closes.
   */
  constructor(host: MirrorHost, ports: MirrorPorts) {
    this.#host = host;
    this.#ports = ports;
    this.#offsets = new OffsetReceiver(host, ports.clock);
    const supervisors = () => Array.from(this.#supervisors.values(), ({ part }) => part);
    exportMirrors(ports.metrics, supervisors);
    host.addHealthSource(() => mirrorFindings(supervisors()));
    this.#follow().catch(failureOf);
  }

  saveMirror(definition: MirrorDefinition, signal: AbortSignal): Promise<MirrorPlan> {
    return saveMirror(this.#host, this.#ports, definition, signal);
  }

  async changeMirror({ name, validateOnly, ...action }: MirrorActionRequest, signal: AbortSignal): Promise<void> {
    const [host, ports] = [this.#host, this.#ports];
    const mirror = mirrorOf(host.metadata.image, name);
    if (mirror === undefined) throw new ClusterError("RESOURCE_NOT_FOUND", `mirror ${name} has been promoted`);
    const context = { host, ports, mirror, source: openSource(host, ports, mirror), signal };
    try {
      await alterMirror(context, { action, validateOnly: true });
      if (validateOnly) return;
      // The removal opens the registry, in which no other mirror of schemas must find its next ids taken.
      if (action.kind === "remove" && importsSchemas(mirror)) await new SchemaImport(context).skipIds(true);
      await alterMirror(context, { action });
    } finally {
      context.source.close();
    }
  }

  async describeMirrors(): Promise<readonly MirrorStatus[]> {
    this.#requireSupervision();
    return mirrorsOf(this.#host.metadata.image).map(({ name }) => this.#supervisors.get(name)!.part.status);
  }

  async promoteMirror(name: string, isForced: boolean): Promise<string> {
    this.#requireSupervision();
    // The caller's broker has the current metadata, and decides whether the mirror is gone.
    return this.#supervisors.get(name)?.part.promote(isForced) ?? "the brokers are applying the change";
  }

  async pollMirror(poll: MirrorPoll): Promise<readonly CopyReport[]> {
    this.#reconcile();
    const running = this.#copiers.get(poll.name);
    return running?.mirror.id === poll.mirrorId ? running.part.poll(poll) : [];
  }

  storeMirroredOffsets(request: MirroredOffsets, signal: AbortSignal): Promise<readonly string[]> {
    return this.#offsets.store(request, signal);
  }

  #requireSupervision(): void {
    const { metadata, nodeId, signal } = this.#host;
    this.#reconcile();
    if (signal.aborted || mirrorSupervisorOf(metadata.image) !== nodeId)
      throw new ClusterError("NOT_COORDINATOR", `broker ${nodeId} does not supervise the mirrors`);
  }

  async #follow(): Promise<void> {
    const { metadata, signal } = this.#host;
    try {
      for (;;) {
        this.#reconcile();
        await metadata.waitImage(metadata.index + 1, signal);
      }
    } finally {
      this.#reconcile();
    }
  }

  #reconcile(): void {
    const { metadata, nodeId, signal } = this.#host;
    const supervises = !signal.aborted && mirrorSupervisorOf(metadata.image) === nodeId;
    this.#keepRunning(this.#copiers, !signal.aborted, (context) => new Copier(context));
    this.#keepRunning(this.#supervisors, supervises, (context) => new Supervisor(context, () => ++this.#sequence));
  }

  #keepRunning<Part extends { run(): Promise<unknown> }>(
    running: Map<string, Running<Part>>,
    isWanted: boolean,
    create: (context: MirrorContext) => Part,
  ): void {
    const host = this.#host;
    for (const [name, { mirror, stop }] of running) {
      if (isWanted && versionOf(mirrorOf(host.metadata.image, name)) === versionOf(mirror)) continue;
      running.delete(name);
      stop();
    }
    for (const mirror of isWanted ? mirrorsOf(host.metadata.image) : []) {
      if (running.has(mirror.name)) continue;
      const ports = { ...this.#ports, logger: this.#ports.logger.with({ component: "mirror", mirror: mirror.name }) };
      const [source, stopping] = [openSource(host, ports, mirror), new AbortController()];
      const part = create({ host, ports, mirror, source, signal: stopping.signal });
      const stop = () => {
        stopping.abort(new ClusterError("NOT_COORDINATOR", `mirror ${mirror.name} has changed`));
        source.close();
      };
      running.set(mirror.name, { mirror, part, stop });
      // Later, since its first step may call this broker.
      Promise.resolve()
        .then(() => part.run())
        .catch(failureOf);
    }
  }
}

function versionOf(mirror: MirrorConfig | undefined): string | undefined {
  return mirror && `${mirror.id} ${mirror.revision} ${mirror.promoting}`;
}
