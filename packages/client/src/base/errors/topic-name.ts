// A broker names a topic by its id to a user who may no longer describe it. The client still knows the name.

import type { Failure } from "@varve/model";

/** The message of a failure that concerns `topic`, with that name in place of a denied id. */
export function messageWithTopic({ code, message }: Failure, topic: string): string {
  return code === "TOPIC_AUTHORIZATION_FAILED"
    ? message.replace(/the topic with id [\w-]+$/, `topic ${topic}`)
    : message;
}
