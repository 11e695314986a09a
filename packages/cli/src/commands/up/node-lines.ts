// Merges the nodes' output into one stream, labelling each line with its node.

import type { NodeEvent, ProcessExit } from "@varve/local-cluster";
import { addressOf, type LocalLayout } from "@varve/local-cluster";
import type { NodeId } from "@varve/model";
import { printable } from "../../terminal/table.ts";

/**
 * The ANSI colours of the nodes' labels: cyan, magenta, green, yellow, blue and red, which are legible on dark and
 * light backgrounds.
 */
const colours = [36, 35, 32, 33, 34, 31];
/** The only escape sequences that a node's pretty log uses: reset, dim, and the level colours. */
const logStyles = [0, 2, 31, 33, 36].map((code) => `\u001b[${code}m`);

export class NodeLines {
  readonly #layout: LocalLayout;
  readonly #isColoured: boolean;
  readonly #isTerminal: boolean;
  readonly #say: (line: string) => void;
  readonly #width: number;

  /**
   * Creates the printer of the nodes' labelled output.
   * @param isTerminal escapes control characters, which clients can get into log fields.
   */
  constructor(layout: LocalLayout, isColoured: boolean, say: (line: string) => void, isTerminal: boolean = isColoured) {
    this.#layout = layout;
    this.#isColoured = isColoured;
    this.#isTerminal = isTerminal;
    this.#say = say;
    this.#width = Math.max(...layout.nodes.map(({ nodeId }) => shortName(nodeId).length));
  }

  tell(nodeId: NodeId, event: NodeEvent): void {
    const text = this.#textOf(nodeId, event);
    if (text === undefined) return;
    const prefix = `${shortName(nodeId).padEnd(this.#width)} │`;
    const at = this.#layout.nodes.findIndex((node) => node.nodeId === nodeId);
    this.#say(`${this.#isColoured ? `\u001b[${colours[at % colours.length]}m${prefix}\u001b[39m` : prefix} ${text}`);
  }

  #textOf(nodeId: NodeId, event: NodeEvent): string | undefined {
    switch (event.kind) {
      case "started":
      case "message":
        return undefined;
      case "line":
        return this.#isTerminal ? escapeLogLine(event.text, this.#isColoured) : event.text;
      case "serving": {
        const { ports, roles } = this.#layout.nodes.find((node) => node.nodeId === nodeId)!;
        const where = ports.client === undefined ? "controls" : `serves ${addressOf(ports.client)}`;
        const kafka = ports.kafka === undefined ? "" : ` · Kafka ${addressOf(ports.kafka)}`;
        return `${where}${kafka} · ${roles.join(" and ")} · ${this.#layout.isSecure ? "https" : "http"}://${addressOf(ports.http)} · process ${event.pid}`;
      }
      case "ended": {
        const { end, next, pid } = event;
        const what = pid === undefined ? "did not start" : `process ${pid} ended ${describeExit(end)}`;
        if (next === undefined) return what;
        return next.kind === "again"
          ? `${what}; restarting in ${next.pauseMs / 1000} s`
          : `${what}, and stays down: ${next.why}`;
      }
    }
  }
}

function escapeLogLine(line: string, isColoured: boolean): string {
  return line.replaceAll(/[\p{Cc}\p{Bidi_Control}](?:\[\d+m)?/gu, (sequence) => {
    if (!logStyles.includes(sequence)) return printable(sequence);
    return isColoured ? sequence : "";
  });
}

function shortName(nodeId: NodeId): string {
  return `n${nodeId}`;
}

function describeExit(end: ProcessExit): string {
  switch (end.kind) {
    case "exit":
      return `with exit code ${end.code}`;
    case "signal":
      return `by ${end.signal}`;
    case "unstartable":
      return `before starting`;
  }
}
