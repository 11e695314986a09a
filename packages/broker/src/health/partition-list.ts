// Collects the partitions that a finding concerns, and names the first few.

import type { HealthFinding } from "@varve/api";

const namedMax = 5;

export class PartitionList {
  count = 0;
  readonly #named: { readonly topicName: string; readonly partition: number }[] = [];

  add(topicName: string, partition: number): void {
    this.count += 1;
    if (this.#named.length < namedMax) this.#named.push({ topicName, partition });
  }

  /** The list as text for a health finding, such as "2 partitions (orders-0, orders-1)". */
  get text(): string {
    const names = this.#named.map(({ topicName, partition }) => `${topicName}-${partition}`).join(", ");
    return `${this.count} partition${this.count === 1 ? "" : "s"} (${names}${this.count > namedMax ? ", …" : ""})`;
  }

  /** The topics that `text` names, as the ACL resources that a caller must be allowed to see. */
  get resources(): HealthFinding["resources"] {
    return [...new Set(this.#named.map(({ topicName }) => topicName))].map((name) => ({ type: "topic", name }));
  }
}
