// The result of a controller operation, like KRaft's ControllerResult. Each operation is a pure
// function from image and request to records and response.

import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import type { Steps } from "@varve/model";

/**
 * The result of a controller operation: metadata records to append atomically, and the response to send once they
 * commit. A failed operation throws `ClusterError` instead, which is also held until the state it saw commits.
 */
export interface Decision<Response> {
  readonly records: readonly MetadataRecord[];
  readonly response: Response;
}

/**
 * A controller operation: a pure function from the metadata image to the records to write and the response. One
 * that can change every partition is a generator, so that it can yield to the event loop; all its steps see the
 * same image.
 */
export type Decide<Response> = (image: MetadataImage) => Decision<Response> | Steps<Decision<Response>>;

export function* decideInSteps<Response>(decide: Decide<Response>, image: MetadataImage): Steps<Decision<Response>> {
  const result = decide(image);
  return "records" in result ? result : yield* result;
}
