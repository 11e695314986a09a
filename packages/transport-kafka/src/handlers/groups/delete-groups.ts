// DeleteGroups: deletes empty groups and their offsets.

import type { Handler } from "../../handler.ts";
import { DeleteGroups } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorCodeOf } from "./errors.ts";

export const deleteGroups: Handler<typeof DeleteGroups> = {
  schema: DeleteGroups,
  async handle({ groupsNames }, context) {
    const results = await eachGroup(groupsNames, context, async (groupId) => ({
      groupId,
      errorCode: errorCodeOf(await attempt(() => context.groups.deleteGroup(groupId, context.signal))),
    }));
    return { results };
  },
};
