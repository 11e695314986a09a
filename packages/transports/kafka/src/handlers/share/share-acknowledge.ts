// ShareAcknowledge: finishes, releases or renews jobs, and may close the share session.

import { partitionKey } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { ShareAcknowledge } from "../../schemas/index.ts";
import { closingEpoch } from "../../share-sessions.ts";
import { errorOf } from "../groups/errors.ts";
import { attempt } from "../values.ts";
import { acknowledge } from "./acknowledgements.ts";
import { memberOf } from "./member.ts";
import { byTopic, shareErrors } from "./responses.ts";

export const shareAcknowledge: Handler<typeof ShareAcknowledge> = {
  schema: ShareAcknowledge,
  async handle(request, context) {
    const { shareSessions } = context;
    const resumed = await attempt(() => shareSessions.resume(memberOf(request, context), request.shareSessionEpoch));
    if (resumed.kind === "failed") return errorOf(resumed);
    const session = resumed.value;
    const acknowledged = await acknowledge(request, session, context);
    if (request.shareSessionEpoch === closingEpoch) shareSessions.close(session);
    const partitionErrorOf = shareErrors();
    const ids = request.topics.flatMap(({ topicId, partitions }) =>
      partitions.map(({ partitionIndex }) => ({ topicId, partition: partitionIndex })),
    );
    return {
      acquisitionLockTimeoutMs: session.lockMs,
      responses: byTopic(ids, (id) => partitionErrorOf(acknowledged.get(partitionKey(id))?.failure)),
    };
  },
};
