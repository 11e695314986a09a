// Sends fetches and writes as one user straight to partition leaders. It keeps its connections and
// streams open between probes, so that a revocation must also reach established sessions.

import type { FetchResult, ProduceResult } from "@varve/api";
import { ClusterError, type ErrorCode, type PartitionId, toOffset } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { sleep } from "@varve/runtime";
import type { FetchCall, GrpcCaller, ProduceCall } from "@varve/transport-grpc";
import { getOrInsertComputed } from "../../support/get-or-insert.ts";
import type { ClientContext } from "../clients/client.ts";
import { dialAs } from "../clients/dial.ts";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { Login } from "./plan.ts";

const timeoutMs = 1_000;

/** "served" if a broker ran the request; otherwise the error. */
export type ProbeOutcome = "served" | "no-leader" | ErrorCode;

interface Link {
  readonly caller: GrpcCaller;
  /** Undefined once closed. */
  produce?: ProduceCall | undefined;
  fetch?: FetchCall | undefined;
}

export class Prober implements AsyncDisposable {
  readonly #context: ClientContext;
  readonly #observer: ClusterObserver;
  readonly #login: Login | undefined;
  readonly #links = new Map<string, Link>();

  /** @param login undefined for an anonymous client. */
  constructor(context: ClientContext, observer: ClusterObserver, login: Login | undefined) {
    this.#context = context;
    this.#observer = observer;
    this.#login = login;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { caller } of this.#links.values()) await caller.close();
  }

  read(): Promise<ProbeOutcome> {
    return this.#probe("fetch", ({ fetch }, id, done) => {
      const entries = [{ id, from: toOffset(0), maxBytes: 1, leaderEpoch: undefined }];
      fetch!.send({ maxWaitMs: 0, minBytes: 0, maxBytes: 1, entries }, (outcome, heldBytes) => {
        fetch!.release(heldBytes);
        done(outcome);
      });
    });
  }

  /** If the record is stored despite an error, readers report it as one that was never sent. */
  write(): Promise<ProbeOutcome> {
    const { clock, compression } = this.#context.ports;
    const builder = new BatchBuilder({ bytesTarget: 1_024, bytesMax: 1_024 }, compression);
    builder.append(Math.floor(clock.wallMs()), null, "forbidden");
    return this.#probe("produce", ({ produce }, id, done) =>
      produce!.send(
        { acks: "leader", timeoutMs, entries: [{ id, leaderEpoch: undefined, batch: builder.finish() }] },
        done,
      ),
    );
  }

  /** Needs a login but no ACL. */
  async identify(): Promise<ProbeOutcome> {
    const { caller } = this.#linkTo(this.#context.random.pick(this.#context.shared.configuration.bootstrap));
    try {
      await caller.security.describeCaller(new AbortController().signal);
      return "served";
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      return error.code;
    }
  }

  async #probe(
    kind: "produce" | "fetch",
    send: (
      link: Link,
      id: PartitionId,
      done: (outcome: readonly (ProduceResult | FetchResult)[] | ClusterError) => void,
    ) => void,
  ): Promise<ProbeOutcome> {
    const { ports, random, shared } = this.#context;
    const topic = this.#observer.topic(random.pick(shared.configuration.topics).name);
    const [partition, state] = topic === undefined ? [] : random.pick([...topic.partitions]);
    const address =
      state?.leader === undefined ? undefined : this.#observer.committed?.image.brokers.get(state.leader)?.addresses[0];
    if (address === undefined) return "no-leader";
    const link = this.#linkTo(address);
    let outcome: ProbeOutcome | undefined;
    let isSent = false;
    for (let waitedMs = 0; outcome === undefined && waitedMs < timeoutMs; waitedMs += 50) {
      if (!isSent && link[kind] === undefined) return "NETWORK_EXCEPTION";
      if (!isSent && link[kind]!.isReady) {
        isSent = true;
        send(link, { topicId: topic!.topicId, partition: partition! }, (results) => {
          outcome = results instanceof ClusterError ? results.code : outcomeOf(results[0]!);
        });
      }
      await sleep(ports.clock, 50);
    }
    if (outcome === undefined) link[kind]?.cancel();
    return outcome ?? "REQUEST_TIMED_OUT";
  }

  /** Opens both streams, so that a user who has only read so far already holds one for writing. */
  #linkTo(address: string): Link {
    const link = getOrInsertComputed(this.#links, address, () => ({
      caller: dialAs(this.#context, this.#login, address, timeoutMs),
    }));
    const eventsOf = (kind: "produce" | "fetch") => ({
      ready: () => {},
      closed: () => {
        link[kind] = undefined;
      },
    });
    link.produce ??= link.caller.openProduce(eventsOf("produce"));
    link.fetch ??= link.caller.openFetch(eventsOf("fetch"));
    return link;
  }
}

/** A fetch below the log start has passed authorization too. */
function outcomeOf(result: ProduceResult | FetchResult): ProbeOutcome {
  return result.kind !== "failed" || result.failure.code === "OFFSET_OUT_OF_RANGE" ? "served" : result.failure.code;
}
