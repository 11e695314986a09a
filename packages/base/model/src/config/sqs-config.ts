// The settings of the Amazon SQS gateway, besides its listener.

import type { Table } from "./property.ts";

export const sqsConfigTable = {
  "sqs.strict": {
    type: "boolean",
    default: false,
    restart: true,
    about:
      "Whether SQS rejects more of what AWS rejects, such as a second purge within a minute, and with AWS's error codes. For programs that will also run on AWS. Give all nodes the same value.",
  },
} as const;
sqsConfigTable satisfies Table;
