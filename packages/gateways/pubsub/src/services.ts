// The parts of one node's Pub/Sub gateway, which all calls share.

import type { ProtocolContext } from "@varve/gateway";
import { Acknowledger } from "./delivery/acknowledger.ts";
import { StreamDirectory } from "./delivery/stream-directory.ts";
import { Pushes, type PushPorts } from "./push/pushes.ts";
import { AllowedHosts } from "./resources/allowed-hosts.ts";
import { serveRefreshes } from "./resources/copy-refresher.ts";
import { openRegistries, type Registries } from "./resources/registries.ts";
import { Schemas } from "./resources/schemas.ts";
import { Snapshots } from "./resources/snapshots.ts";
import { Subscriptions } from "./resources/subscriptions.ts";
import { Sweeper } from "./resources/sweeper.ts";
import { Topics } from "./resources/topics.ts";

export class Services {
  readonly registries: Registries;
  readonly schemas: Schemas;
  readonly topics: Topics;
  readonly subscriptions: Subscriptions;
  readonly snapshots: Snapshots;
  readonly streams: StreamDirectory;
  readonly acknowledger: Acknowledger;
  readonly #pushes: Pushes;
  readonly #watch: Disposable;
  readonly #refreshes: Disposable;
  readonly #closing = new AbortController();
  /** The controllers that end the waits of the running Pull calls. */
  readonly pulls: Set<AbortController> = new Set();

  constructor(context: ProtocolContext, ports: PushPorts) {
    const registries = openRegistries(context);
    const allowedHosts = new AllowedHosts(context.config["pubsub.push.allowed.hosts"]);
    this.registries = registries;
    this.schemas = new Schemas(registries);
    this.topics = new Topics(registries, this.schemas);
    this.subscriptions = new Subscriptions(registries, this.topics, allowedHosts);
    this.snapshots = new Snapshots(registries, this.topics, this.subscriptions);
    this.streams = new StreamDirectory(context.gateway);
    this.acknowledger = new Acknowledger(registries, this.streams);
    this.#pushes = new Pushes(registries, allowedHosts, ports);
    this.#refreshes = serveRefreshes(registries);
    this.#watch = registries.subscriptions.watch((name, subscription) => {
      this.streams.subscriptionChanged(name);
      this.#pushes.update(name, subscription);
    });
    void new Sweeper(registries, this.topics, this.snapshots, this.#closing.signal).run();
  }

  close(graceMs: number): Promise<void> {
    this.#closing.abort();
    for (const pull of this.pulls) pull.abort();
    this.#watch[Symbol.dispose]();
    this.#refreshes[Symbol.dispose]();
    this.streams[Symbol.dispose]();
    return this.#pushes.close(graceMs);
  }
}
