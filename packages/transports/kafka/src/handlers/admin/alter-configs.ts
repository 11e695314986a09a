// AlterConfigs: replaces all settings of a topic. Those that the request omits return to their defaults.

import type { Handler } from "../../handler.ts";
import { AlterConfigs } from "../../schemas/index.ts";
import { alterResources } from "./config/alter-resources.ts";
import { parseSettings, topicProperties } from "./config/parse.ts";

export const alterConfigs: Handler<typeof AlterConfigs> = {
  schema: AlterConfigs,
  handle: (request, context) =>
    alterResources(context, request, {
      isDeletion: () => false,
      toEdit(settings) {
        const set = parseSettings(settings);
        return { set, unset: [...topicProperties.keys()].filter((key) => !set.has(key)) };
      },
    }),
};
