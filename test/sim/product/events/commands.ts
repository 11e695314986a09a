// An operator runs a few scripts of CLI commands, beside the workloads and under the faults.

import { supportedFeatureLevels } from "@varve/model";
import { clusterScripts } from "../commands/cluster-scripts.ts";
import { dataScripts } from "../commands/data-scripts.ts";
import { jobScripts } from "../commands/job-scripts.ts";
import type { Script } from "../commands/script.ts";
import { openTerminal, type Terminal } from "../commands/terminal.ts";
import type { ProductEvent } from "../event.ts";
import type { Product } from "../product.ts";

const scripts = Object.entries({ ...dataScripts, ...jobScripts, ...clusterScripts });

export const commands: ProductEvent = commandsEvent("commands", 2);

/** Only the coverage seeds have this event. */
export const allCommands: ProductEvent = { ...commandsEvent("all-commands", scripts.length), nodeCounts: [3] };

function commandsEvent(name: string, scriptCount: number): ProductEvent {
  return {
    name,
    cost: "nothing",
    config: { "remote.storage.url": "s3://simulated", "log.retention.check.interval.ms": 1_000 },
    start: (product, random) => ({
      async run() {
        await product.until(
          "the feature level has risen",
          () => product.featureLevelMax === supportedFeatureLevels.max,
        );
        for (const [title, script] of random.shuffle([...scripts]).slice(0, scriptCount)) {
          // Some scripts add a node, a cluster or a tiered topic, so no cluster may be following this one.
          await product.succeed(() => product.operate(() => runScript(product, title, script)));
        }
      },
    }),
  };
}

async function runScript(product: Product, title: string, script: Script): Promise<void> {
  const cli = openTerminal(product);
  const insist: Terminal = async (line, options) => {
    const out = await product.persist(`varve ${line}`, () => cli(line, options));
    await product.persist(`repeating varve ${line}`, () => cli(line, options));
    return out;
  };
  const varve = await product.persist("connecting", () => product.connectAs(product.superUser, product.site));
  let attemptCount = 0;
  product.note(`the script ${title} begins`);
  await product.persist(`the script ${title}`, () =>
    script({ product, cli, insist, varve, name: `script-${title}-${++attemptCount}` }),
  );
  await varve.close({ signal: AbortSignal.abort() }).catch(() => {});
}
