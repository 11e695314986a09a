// Joins the scrapes of several brokers into one, with the label `broker` on every sample.

import type { NodeId } from "@varve/model";

interface Family {
  /** A Prometheus metric's comment lines, by keyword: HELP and TYPE. */
  readonly comments: Map<string, string>;
  readonly samples: string[];
}

/**
 * Joins several brokers' Prometheus scrapes, and labels each sample with its broker. The text format allows one
 * HELP and TYPE per metric, and needs its samples to be adjacent.
 */
export function mergeMetrics(scrapes: readonly (readonly [brokerId: NodeId, text: string])[]): string {
  const families = new Map<string, Family>();
  for (const [brokerId, text] of scrapes) {
    let family: Family | undefined;
    for (const line of text.split("\n")) {
      if (line.startsWith("#")) {
        const [, keyword = "", name = ""] = line.split(" ", 3);
        family = families.get(name) ?? { comments: new Map(), samples: [] };
        families.set(name, family);
        family.comments.set(keyword, line);
      } else if (line !== "") family?.samples.push(labelled(line, `broker="${brokerId}"`));
    }
  }
  const blocks = [...families.values()].map(({ comments, samples }) => [...comments.values(), ...samples].join("\n"));
  return `${blocks.join("\n\n")}\n`;
}

function labelled(sample: string, label: string): string {
  const at = sample.search(/[{ ]/);
  const name = sample.slice(0, at);
  return sample[at] === "{" ? `${name}{${label},${sample.slice(at + 1)}` : `${name}{${label}}${sample.slice(at)}`;
}
